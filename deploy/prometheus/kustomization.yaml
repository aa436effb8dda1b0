# The alert rules as a ConfigMap, for a Prometheus that discovers rules by this label.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
configMapGenerator:
  - name: flotilla-alerts
    files: [rules.yaml]
    options:
      disableNameSuffixHash: true
      labels:
        prometheus_rules: "1"
