apiVersion: apps/v1
kind: Deployment
metadata:
  name: flotilla-archiver
spec:
  template:
    spec:
      serviceAccountName: flotilla-backup
      volumes:
        - name: key
          secret: { secretName: flotilla-backup-key, defaultMode: 288 }
      containers:
        - name: archiver
          volumeMounts: [{ name: key, mountPath: /etc/flotilla-backup, readOnly: true }]
