# The three-zone deployment with the scaler. To grow or shrink it, change the number and apply it again.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../three-zone
components:
  - ../../components/scaler
patches:
  - target:
      kind: StatefulSet
    patch: |
      - { op: add, path: /metadata/annotations, value: { flotilla/stores: '3' } }
