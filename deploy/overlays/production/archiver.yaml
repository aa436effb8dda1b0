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
          env:
            - name: FLOTILLA_READINESS_ADDRESS
              value: "[::]:7402"
          # Ready once the destination has a backup of this cluster, so that an installation without one does not succeed.
          readinessProbe:
            httpGet: { path: /readyz, port: 7402 }
            periodSeconds: 2
            timeoutSeconds: 2
