apiVersion: batch/v1
kind: CronJob
metadata:
  name: flotilla-backup
  labels: &labels
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: command
    flotilla-client: "true"
spec:
  # The alert FlotillaBackupTooOld assumes at least one backup a day.
  schedule: "0 2 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: *labels
    spec:
      backoffLimit: 6
      # A job that never ends would block all later ones.
      activeDeadlineSeconds: 82800
      podFailurePolicy:
        rules:
          - action: Ignore
            onPodConditions: [{ type: DisruptionTarget, status: "True" }]
          # Each retry of a failed prune would take another backup.
          - action: FailJob
            onExitCodes: { containerName: prune, operator: NotIn, values: [0] }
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
          # Old backups are pruned only after a new one has succeeded.
          initContainers:
            - name: create
              image: flotilla
              args: [backup, create, $(BACKUP_DEST)]
              env:
                - name: FLOTILLA_ENDPOINTS
                  value: flotilla:7401
              envFrom: &secret
                - secretRef:
                    name: flotilla-backup
              resources: &resources
                requests:
                  cpu: 500m
                  memory: 512Mi
                limits:
                  memory: 512Mi
              securityContext: &confined
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
          containers:
            - name: prune
              image: flotilla
              args: [backup, prune, $(BACKUP_DEST), --keep, "7"]
              envFrom: *secret
              resources: *resources
              securityContext: *confined
