apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
spec:
  template:
    spec:
      serviceAccountName: flotilla
      containers:
        - name: store
          env:
            - name: FLOTILLA_KUBERNETES_API
              value: https://kubernetes.default.svc
            - name: FLOTILLA_KUBERNETES_CREDENTIALS
              value: /var/run/kubernetes
          volumeMounts:
            - name: kubernetes
              mountPath: /var/run/kubernetes
              readOnly: true
      volumes:
        - name: kubernetes
          projected:
            sources:
              - serviceAccountToken:
                  path: token
              - configMap:
                  name: kube-root-ca.crt
