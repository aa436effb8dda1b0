# The scaler enables access control and adds the user `app` before it creates the first data group.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: flotilla-scaler
spec:
  template:
    spec:
      volumes:
        - name: app
          # Only a new cluster needs it.
          secret: { secretName: flotilla-app, defaultMode: 288, optional: true }
      containers:
        - name: scaler
          volumeMounts: [{ name: app, mountPath: /etc/flotilla-app, readOnly: true }]
