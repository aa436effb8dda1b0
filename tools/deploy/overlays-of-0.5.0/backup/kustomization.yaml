resources: [../../deploy/jobs/backup]
components: [../../deploy/components/tls] # only if the stores use TLS
namespace: shop
images: [{ name: flotilla, newName: registry.example/flotilla }]
patches:
  - target: { kind: CronJob }
    patch: |
      - { op: replace, path: /spec/schedule, value: '0 * * * *' }
      - { op: add, path: /spec/jobTemplate/spec/template/spec/initContainers/0/args/-, value: --incremental }
      - { op: replace, path: /spec/jobTemplate/spec/template/spec/containers/0/args/4, value: '168' }
