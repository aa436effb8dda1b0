# Makes an installation of `overlays/production` a standby (docs/operations/standby.md). Remove it after a promotion.
# The follower replaces the archiver and the promotion job replaces the restore job, with the same credentials.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: Deployment, name: flotilla-archiver }
    patch: |
      - { op: replace, path: /metadata/name, value: flotilla-standby }
      - { op: replace, path: /metadata/labels/app.kubernetes.io~1component, value: standby }
      - { op: replace, path: /spec/selector/matchLabels/app.kubernetes.io~1component, value: standby }
      - { op: replace, path: /spec/template/metadata/labels/app.kubernetes.io~1component, value: standby }
      - { op: replace, path: /spec/template/spec/containers/0/name, value: follower }
      - { op: add, path: /spec/template/metadata/annotations/kubectl.kubernetes.io~1default-container, value: follower }
      - { op: replace, path: /spec/template/spec/containers/0/args/0, value: standby }
      # With millions of keys, the follower needs almost all of the archiver's 512Mi.
      - { op: replace, path: /spec/template/spec/containers/0/resources/requests/memory, value: 1Gi }
      - { op: replace, path: /spec/template/spec/containers/0/resources/limits/memory, value: 1Gi }
      # Restore points are verified and sorted in temporary files.
      - { op: add, path: /spec/template/spec/volumes/-, value: { name: tmp, emptyDir: {} } }
      - { op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: { name: tmp, mountPath: /tmp } }
  # A job from this template promotes only if nothing is lost, unless flags are added.
  - target: { kind: CronJob, name: flotilla-restore }
    patch: |
      - { op: replace, path: /metadata/name, value: flotilla-promote }
      - { op: replace, path: /spec/jobTemplate/spec/template/spec/containers/0/name, value: promote }
      - op: replace
        path: /spec/jobTemplate/spec/template/spec/containers/0/args
        value: [standby, promote, $(BACKUP_DEST), --encryption-key=/etc/flotilla-backup/key]
  # Only the primary prunes the destination.
  - patch: |
      $patch: delete
      apiVersion: batch/v1
      kind: CronJob
      metadata: { name: flotilla-prune }
