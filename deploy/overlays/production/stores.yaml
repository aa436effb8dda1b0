# Each container mounts only its own private key. Kubernetes does not update such a mount, but a renewal keeps the keys.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
  annotations:
    flotilla/stores: "3"
spec:
  template:
    spec:
      volumes:
        - name: keys
          # 0440: not world-readable.
          secret: { secretName: flotilla-store-keys, defaultMode: 288 }
      containers:
        - name: store
          env:
            - { name: FLOTILLA_TLS_KEY, value: /etc/flotilla-store/key }
          volumeMounts:
            - name: keys
              mountPath: /etc/flotilla-store/key
              subPathExpr: $(FLOTILLA_ID).key
              readOnly: true
