apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - stores.yaml
  - services.yaml
  - disruption-budget.yaml
  - network-policy.yaml
images:
  - name: flotilla
    newTag: 0.9.0
