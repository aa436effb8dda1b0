# Only the scaler writes the data, so applying this file again keeps it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: flotilla-scaler
  labels:
    app.kubernetes.io/name: flotilla
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: flotilla-scaler
  labels: &scaler
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: scaler
spec:
  progressDeadlineSeconds: 900
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: *scaler
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flotilla
        app.kubernetes.io/component: scaler
        flotilla-client: "true"
      annotations:
        kubectl.kubernetes.io/default-container: scaler
    spec:
      serviceAccountName: flotilla-scaler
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
        - name: scaler
          image: flotilla
          args:
            - scale
            - --statefulset=flotilla
            - --kubernetes-api=https://kubernetes.default.svc
            - --kubernetes-credentials=/var/run/kubernetes
          env:
            - name: FLOTILLA_ENDPOINTS
              value: flotilla:7401
            - name: FLOTILLA_READINESS_ADDRESS
              value: "[::]:7402"
          ports:
            - name: monitor
              containerPort: 7402
          # Ready once the cluster has its wanted size, and until a step fails.
          readinessProbe:
            httpGet: { path: /readyz, port: monitor }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests:
              cpu: 50m
              memory: 256Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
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
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef:
                        fieldPath: metadata.namespace
