# Moves all replicas off these stores, so that their pods can be removed.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
nameSuffix: -drain
patches:
  - target:
      kind: Job
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/args
        value: [drain, flotilla-5, flotilla-4, flotilla-3]
