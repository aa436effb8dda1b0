# Production across three zones, with alerts and a dashboard.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - ../../prometheus
  - ../../grafana
components:
  - ../../components/node-zone
patches:
  - target:
      kind: StatefulSet
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/resources
        value:
          requests: { cpu: '2', memory: 4Gi }
          limits: { memory: 4Gi }
