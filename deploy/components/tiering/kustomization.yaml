# Lets the stores reach S3 for tiered storage (docs/operations/tiering.md). Create the secret first, from the AWS_ variables:
#   kubectl create secret generic flotilla-tiering --from-env-file=tiering.env
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      kind: StatefulSet
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: flotilla }
      spec:
        template:
          spec:
            containers:
              - name: store
                envFrom:
                  - secretRef: { name: flotilla-tiering }
  # S3 cannot be selected by label, so allow HTTPS. Add a rule in your overlay for an endpoint on another port.
  - target:
      kind: NetworkPolicy
      name: flotilla
    patch: |
      - op: add
        path: /spec/egress/-
        value:
          ports: [{ port: 443 }]
