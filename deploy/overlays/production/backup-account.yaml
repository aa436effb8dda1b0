# The identity of the pods that use the backup destination. It has no rights in Kubernetes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: flotilla-backup
  labels:
    app.kubernetes.io/name: flotilla
