# Names for single pods, `flotilla-0.flotilla-peers`. They hold before a pod is ready: stores must find each other first.
apiVersion: v1
kind: Service
metadata:
  name: flotilla-peers
  labels:
    app.kubernetes.io/name: flotilla
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: store
  ports:
    - name: store
      port: 7401
      targetPort: store
---
# Where clients begin: any store. From there they learn the names of all. Also those that are not ready, since a single
# group without a majority makes all its stores so: a client dials again if it meets one that does not answer.
apiVersion: v1
kind: Service
metadata:
  name: flotilla
  labels:
    app.kubernetes.io/name: flotilla
spec:
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: store
  ports:
    - name: store
      port: 7401
      targetPort: store
