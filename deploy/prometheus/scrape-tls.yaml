# A Prometheus scrape job for stores with TLS. Prometheus connects to pod IPs, which no certificate contains, so each
# store's certificate needs the DNS name `flotilla`. Metrics need no client credentials.
scrape_configs:
  - job_name: flotilla
    scheme: https
    tls_config:
      # Mount the stores' CA certificate here.
      ca_file: /etc/prometheus/flotilla/ca.crt
      server_name: flotilla
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/name=flotilla,app.kubernetes.io/component=store
    relabel_configs:
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: instance
  # The monitoring port of gateways has no TLS.
  - job_name: flotilla-gateway
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/name=flotilla,app.kubernetes.io/component=gateway
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        regex: monitor
        action: keep
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: instance
