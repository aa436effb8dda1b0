apiVersion: apps/v1
kind: Deployment
metadata:
  name: flotilla-gateway
  labels: &gateways
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: gateway
spec:
  progressDeadlineSeconds: 900
  replicas: 2
  selector:
    matchLabels: *gateways
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flotilla
        app.kubernetes.io/component: gateway
        flotilla-client: "true"
      annotations:
        kubectl.kubernetes.io/default-container: gateway
        prometheus.io/scrape: "true"
        prometheus.io/port: "7402"
        prometheus.io/path: /metrics
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *gateways
      containers:
        - name: gateway
          image: flotilla
          args: [gateway, "--listen=[::]:6379", "--monitor=[::]:7402", --insecure]
          env:
            - name: FLOTILLA_ENDPOINTS
              value: flotilla:7401
          ports:
            - name: redis
              containerPort: 6379
            - name: monitor
              containerPort: 7402
          # The port opens once the gateway has reached the cluster.
          startupProbe:
            httpGet: { path: /livez, port: monitor }
            periodSeconds: 1
            failureThreshold: 120
          readinessProbe:
            httpGet: { path: /readyz, port: monitor }
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: { path: /livez, port: monitor }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # New connections arrive until every node has removed the pod from the service.
          lifecycle:
            preStop:
              sleep: { seconds: 5 }
          # Four scripts near their limits need almost 1 GiB, in addition to the buffers of connections and commands.
          resources:
            requests:
              cpu: 250m
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
apiVersion: v1
kind: Service
metadata:
  name: flotilla-gateway
  labels: &gateways
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: gateway
spec:
  selector: *gateways
  # A client may continue a SCAN on another of its connections, and only one gateway knows the cursor.
  sessionAffinity: ClientIP
  ports:
    - name: redis
      port: 6379
      targetPort: redis
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla-gateway
  labels: &gateways
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: gateway
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: *gateways
---
# Admits clients that may also reach the stores, and Prometheus in the `monitoring` namespace.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: flotilla-gateway
  labels: &gateways
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: gateway
spec:
  podSelector:
    matchLabels: *gateways
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: redis
      from:
        - podSelector:
            matchLabels:
              flotilla-client: "true"
    - ports:
        - port: monitor
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
