# Takes a backup every day and keeps the last seven (docs/operations/backups.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - cron-job.yaml
images:
  - name: flotilla
    newTag: 0.9.0
