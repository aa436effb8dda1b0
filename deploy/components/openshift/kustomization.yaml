# Adapts the pods to OpenShift, which assigns their user and group IDs. List it last.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: StatefulSet|Deployment|Job, labelSelector: app.kubernetes.io/name=flotilla }
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: any }
      spec:
        template:
          spec:
            securityContext: { runAsUser: null, runAsGroup: null, fsGroup: null }
  - target: { kind: CronJob, labelSelector: app.kubernetes.io/name=flotilla }
    patch: |
      apiVersion: batch/v1
      kind: CronJob
      metadata: { name: any }
      spec:
        jobTemplate:
          spec:
            template:
              spec:
                securityContext: { runAsUser: null, runAsGroup: null, fsGroup: null }
  # A policy applies to the port of the DNS pods, not to that of their service.
  - target: { kind: NetworkPolicy, name: flotilla }
    patch: |
      - op: add
        path: /spec/egress/-
        value:
          ports: [{ port: 5353, protocol: UDP }, { port: 5353, protocol: TCP }]
          to: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: openshift-dns } } }]
