# The settings of this Flotilla installation. Edit this file, and apply its directory with kubectl apply -k.
# Do not edit deploy/, which an upgrade replaces. The secrets are applied separately, from secrets/.
# The backup destination is set in secrets/backup.env. At installation, it was s3://backups/shop
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: "shop"
resources:
  - deploy/overlays/production
components:
  - deploy/components/gateway-tls
  - deploy/components/gateway-prefix
  - deploy/components/gateway-http
  # - deploy/components/prometheus-operator
  # - deploy/components/tiering
images:
  - name: flotilla
    newName: "registry.example/flotilla"
patches:
  - target: { kind: StatefulSet }
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: flotilla
        annotations:
          flotilla/stores: "3"
      spec:
        template:
          spec:
            containers:
              - name: store
                resources:
                  requests: { cpu: "200m", memory: "1280Mi" }
                  limits: { memory: "1280Mi" }
        volumeClaimTemplates:
          - metadata: { name: data }
            spec:
              accessModes: [ReadWriteOnce]
              resources: { requests: { storage: "50Gi" } }
  # This object has no namespace, so each installation needs its own name for it.
  - target: { kind: ClusterRoleBinding, name: flotilla-node-reader }
    patch: |
      - { op: replace, path: /metadata/name, value: flotilla-node-reader-shop }
