# Removes a data group after moving its shards away. Set the group ID in the arguments.
#   kubectl create -f deploy/jobs/leave.yaml
apiVersion: batch/v1
kind: Job
metadata:
  generateName: flotilla-leave-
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
      initContainers:
        - name: leave
          image: flotilla:0.1.0
          args: [leave, "3"]
          env: &env
            - name: FLOTILLA_ENDPOINTS
              value: flotilla:7401
          resources: &resources
            requests:
              cpu: 100m
              memory: 256Mi
            limits:
              memory: 256Mi
          securityContext: &container-security
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      containers:
        # The job is complete when every shard has left.
        - name: moves
          image: flotilla:0.1.0
          args: [moves, --watch]
          env: *env
          resources: *resources
          securityContext: *container-security
