resources: [../../deploy/overlays/three-zone-tls] # or three-zone, or dev: one node with 4 GiB free
components: [../../deploy/components/scaler-tls] # without TLS: scaler
namespace: shop
images: [{ name: flotilla, newName: registry.example/flotilla }]
patches:
  - target: { kind: StatefulSet }
    patch: |
      - { op: add, path: /metadata/annotations, value: { flotilla/stores: '3' } }
      - { op: replace, path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage, value: 200Gi }
