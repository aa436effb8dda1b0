apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: flotilla
  labels:
    app.kubernetes.io/name: flotilla
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: flotilla
      app.kubernetes.io/component: store
  podMetricsEndpoints:
    - port: store
      scheme: https
      # Prometheus connects to pod IPs, which no certificate contains.
      tlsConfig:
        serverName: flotilla
        ca:
          secret: { name: flotilla-tls, key: ca.crt }
      relabelings:
        - { sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: flotilla-gateway
  labels:
    app.kubernetes.io/name: flotilla
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: flotilla
      app.kubernetes.io/component: gateway
  podMetricsEndpoints:
    - port: monitor
      relabelings:
        - { sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
