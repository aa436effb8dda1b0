# Scraping and alerts for the Prometheus Operator, which ignores scrape annotations. The stores must use TLS.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - monitors.yaml
  - rules.yaml
