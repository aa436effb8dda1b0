apiVersion: apps/v1
kind: Deployment
metadata:
  name: flotilla-archiver
  labels: &archiver
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: archiver
spec:
  progressDeadlineSeconds: 900
  replicas: 1
  # The archiver exits at its start if it cannot use the cluster or the destination. A rollout must not succeed then.
  minReadySeconds: 30
  strategy:
    type: Recreate
  selector:
    matchLabels: *archiver
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flotilla
        app.kubernetes.io/component: archiver
        flotilla-client: "true"
      annotations:
        kubectl.kubernetes.io/default-container: archiver
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: archiver
          image: flotilla
          args: [backup, follow, $(BACKUP_DEST)]
          env:
            - name: FLOTILLA_ENDPOINTS
              value: flotilla:7401
          envFrom:
            - secretRef:
                name: flotilla-backup
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
