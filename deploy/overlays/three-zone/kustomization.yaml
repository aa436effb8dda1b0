# Production across three zones: two of the first three stores survive the loss of any zone.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - ../../prometheus
  - ../../grafana
patches:
  - target:
      kind: StatefulSet
    patch: |
      - op: replace
        path: /spec/template/spec/topologySpreadConstraints/0/whenUnsatisfiable
        value: DoNotSchedule
      - op: add
        path: /spec/template/spec/topologySpreadConstraints/0/minDomains
        value: 3
      - op: replace
        path: /spec/template/spec/containers/0/resources
        value:
          requests: { cpu: '2', memory: 4Gi }
          limits: { memory: 4Gi }
