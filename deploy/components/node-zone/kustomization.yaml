# Lets each store read its zone and region from its node's labels. Not needed from Kubernetes 1.35, which copies them to pods.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
patches:
  - path: stores.yaml
  # The API server cannot be selected by label, so allow its usual ports.
  - target:
      kind: NetworkPolicy
    patch: |
      - op: add
        path: /spec/egress/-
        value:
          ports: [{ port: 443 }, { port: 6443 }]
