# Removes a data group, and waits until its shards have moved away.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
nameSuffix: -leave
patches:
  - target:
      kind: Job
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/args
        value: [leave, '3', --if-exists, --wait]
