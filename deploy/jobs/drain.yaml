# Moves all replicas off a store so that its pod can be removed. Set the store ID in the arguments.
#   kubectl create -f deploy/jobs/drain.yaml
apiVersion: batch/v1
kind: Job
metadata:
  generateName: flotilla-drain-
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
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: drain
          image: flotilla:0.1.0
          args: [drain, flotilla-5]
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
