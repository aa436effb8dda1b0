apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla
  labels:
    app.kubernetes.io/name: flotilla
spec:
  maxUnavailable: 1
  # A pod that is not ready may still vote. It may go while it is the only one, so that it does not hold up its node.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: flotilla
      app.kubernetes.io/component: store
