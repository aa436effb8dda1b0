# Creates two data groups. Run it once: a new cluster cannot store keys until then.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
nameSuffix: -first-groups
patches:
  - target:
      kind: Job
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/args
        value: [join, '1', '2', --wait]
