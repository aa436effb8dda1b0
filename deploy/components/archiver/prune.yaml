apiVersion: batch/v1
kind: CronJob
metadata:
  name: flotilla-prune
  labels: &labels
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: command
    flotilla-client: "true"
spec:
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: *labels
    spec:
      backoffLimit: 6
      # A job that never ends would block all later ones.
      activeDeadlineSeconds: 82800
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
            fsGroup: 65532
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: prune
              image: flotilla
              args: [backup, prune, $(BACKUP_DEST), --keep-for, 7d]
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
