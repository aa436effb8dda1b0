apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla
  labels:
    app.kubernetes.io/name: flotilla
spec:
  maxUnavailable: 1
  # An unready pod may still vote, so it can be evicted only while it is the sole unready pod.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: flotilla
      app.kubernetes.io/component: store
