# Records restore points and keeps those of a week (docs/operations/backups.md#restore-points). It replaces jobs/backup.
# If the stores use TLS, use archiver-tls instead.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - archiver.yaml
  - prune.yaml
images:
  - name: flotilla
    newTag: 0.9.0
