# A template for `kubectl create job --from`, which never runs by itself. Unlike a Job, it can be applied again.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: flotilla-restore
  labels: &labels
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: command
    flotilla-client: "true"
spec:
  suspend: true
  schedule: "@yearly"
  jobTemplate:
    metadata:
      labels: *labels
    spec:
      # A new pod resumes the restore.
      backoffLimit: 2
      podFailurePolicy:
        rules:
          - action: Ignore
            onPodConditions: [{ type: DisruptionTarget, status: "True" }]
      template:
        metadata:
          labels: *labels
        spec:
          restartPolicy: Never
          serviceAccountName: flotilla-backup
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
            - name: restore
              image: flotilla
              args: [restore, $(BACKUP_DEST)]
              env:
                - { name: FLOTILLA_ENDPOINTS, value: "flotilla:7401" }
                - { name: FLOTILLA_TLS_CA, value: /etc/flotilla/ca.crt }
                - { name: FLOTILLA_TOKEN_FILE, value: /etc/flotilla/tokens }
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
              volumeMounts:
                - { name: tls, mountPath: /etc/flotilla, readOnly: true }
                - { name: key, mountPath: /etc/flotilla-backup, readOnly: true }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: tls
              secret:
                secretName: flotilla-tls
                defaultMode: 288
                items: [{ key: ca.crt, path: ca.crt }, { key: tokens, path: tokens }]
            - name: key
              secret: { secretName: flotilla-backup-key, defaultMode: 288 }
            # The changes since the backup are sorted in temporary files.
            - name: tmp
              emptyDir: {}
