# Per-pod DNS names (`flotilla-0.flotilla-peers`), published early because stores need their peers to become ready.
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
# The seed address from which clients discover all stores. It includes unready pods, because one group without a
# quorum makes all of its stores unready. Clients reconnect if a store does not respond.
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
