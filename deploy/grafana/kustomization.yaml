# The dashboard as a ConfigMap, labelled for discovery by the Grafana sidecar.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
configMapGenerator:
  - name: flotilla-dashboard
    files: [flotilla.json]
    options:
      disableNameSuffixHash: true
      labels:
        grafana_dashboard: "1"
