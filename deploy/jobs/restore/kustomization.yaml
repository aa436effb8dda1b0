# Restores the latest state into a new cluster (docs/operations/backups.md#restoring-a-cluster). A restarted pod resumes the restore.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
nameSuffix: -restore
patches:
  - target:
      kind: Job
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/args
        value: [restore, $(BACKUP_DEST)]
      # The changes since the backup are sorted in a temporary file.
      - op: add
        path: /spec/template/spec/volumes
        value: [{ name: tmp, emptyDir: {} }]
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts
        value: [{ name: tmp, mountPath: /tmp }]
      - op: add
        path: /spec/template/spec/containers/0/envFrom
        value: [{ secretRef: { name: flotilla-backup } }]
      - op: replace
        path: /spec/template/spec/containers/0/resources
        value: { requests: { cpu: 500m, memory: 512Mi }, limits: { memory: 512Mi } }
