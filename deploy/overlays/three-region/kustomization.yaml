# One Kubernetes cluster with nodes in three regions. Each region gets two stores, so that a replica can be replaced
# within its region. Run `jobs/survive-region` before `jobs/first-groups`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../three-zone-tls
patches:
  - target:
      kind: StatefulSet
    patch: |
      - op: replace
        path: /spec/replicas
        value: 6
      - op: copy
        from: /spec/template/spec/topologySpreadConstraints/0
        path: /spec/template/spec/topologySpreadConstraints/-
      - op: replace
        path: /spec/template/spec/topologySpreadConstraints/0/topologyKey
        value: topology.kubernetes.io/region
