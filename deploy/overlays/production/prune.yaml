apiVersion: batch/v1
kind: CronJob
metadata:
  name: flotilla-prune
spec:
  jobTemplate:
    spec:
      template:
        spec:
          serviceAccountName: flotilla-backup
          volumes:
            - name: key
              secret: { secretName: flotilla-backup-key, defaultMode: 288 }
          containers:
            - name: prune
              volumeMounts: [{ name: key, mountPath: /etc/flotilla-backup, readOnly: true }]
