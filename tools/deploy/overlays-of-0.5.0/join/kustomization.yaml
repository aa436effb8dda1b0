resources: [../../deploy/jobs/join]
components: [../../deploy/components/tls] # only if the stores use TLS
namespace: shop
images: [{ name: flotilla, newName: registry.example/flotilla }]
patches:
  - target: { kind: Job }
    patch: |
      - { op: replace, path: /spec/template/spec/containers/0/args, value: [join, '4', --wait] }
