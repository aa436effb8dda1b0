# Runs one command against the cluster. The jobs in the neighbouring directories set its name and arguments.
apiVersion: batch/v1
kind: Job
metadata:
  name: flotilla
  labels: &labels
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: command
    flotilla-client: "true"
spec:
  backoffLimit: 6
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: *labels
    spec:
      # With OnFailure, Kubernetes would delete the pod of a failed job, and so its log.
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: command
          image: flotilla
          args: [status]
          env:
            - name: FLOTILLA_ENDPOINTS
              value: flotilla:7401
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
