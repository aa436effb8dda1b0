# Mutual TLS between stores, and certificate or token authentication for clients (docs/operations/security.md). Each
# pod selects its certificate by name. Create the secret first:
#   kubectl create secret generic flotilla-tls $(printf -- '--from-file=%s ' ca.crt tokens flotilla-*)
# Do not include the CA key (ca.key).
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
            volumes:
              - name: tls
                # 0440: not world-readable.
                secret: { secretName: flotilla-tls, defaultMode: 288 }
  # A JSON patch appends the variables, which must follow FLOTILLA_ID to refer to it.
  - target:
      kind: StatefulSet
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: { name: tls, mountPath: /etc/flotilla, readOnly: true }
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: FLOTILLA_TLS_CERT, value: /etc/flotilla/$(FLOTILLA_ID).crt }
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: FLOTILLA_TLS_KEY, value: /etc/flotilla/$(FLOTILLA_ID).key }
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: FLOTILLA_TLS_CA, value: /etc/flotilla/ca.crt }
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: FLOTILLA_TOKEN_FILE, value: /etc/flotilla/tokens }
      - op: add
        path: /spec/template/spec/containers/0/startupProbe/httpGet/scheme
        value: HTTPS
      - op: add
        path: /spec/template/spec/containers/0/readinessProbe/httpGet/scheme
        value: HTTPS
      - op: add
        path: /spec/template/spec/containers/0/livenessProbe/httpGet/scheme
        value: HTTPS
      - op: add
        path: /spec/template/metadata/annotations/prometheus.io~1scheme
        value: https
  # Jobs authenticate with the first token and do not see the stores' keys.
  - target:
      kind: Job
    patch: |
      apiVersion: batch/v1
      kind: Job
      metadata: { name: flotilla }
      spec:
        template:
          spec:
            securityContext: { fsGroup: 65532 }
            volumes:
              - name: tls
                secret:
                  secretName: flotilla-tls
                  defaultMode: 288
                  items: [{ key: ca.crt, path: ca.crt }, { key: tokens, path: tokens }]
            containers:
              - name: command
                volumeMounts: [{ name: tls, mountPath: /etc/flotilla, readOnly: true }]
                env:
                  - { name: FLOTILLA_TLS_CA, value: /etc/flotilla/ca.crt }
                  - { name: FLOTILLA_TOKEN_FILE, value: /etc/flotilla/tokens }
  - target:
      kind: CronJob
      name: flotilla-backup
    patch: |
      apiVersion: batch/v1
      kind: CronJob
      metadata: { name: flotilla-backup }
      spec:
        jobTemplate:
          spec:
            template:
              spec:
                securityContext: { fsGroup: 65532 }
                volumes:
                  - name: tls
                    secret:
                      secretName: flotilla-tls
                      defaultMode: 288
                      items: [{ key: ca.crt, path: ca.crt }, { key: tokens, path: tokens }]
                initContainers:
                  - name: create
                    volumeMounts: [{ name: tls, mountPath: /etc/flotilla, readOnly: true }]
                    env:
                      - { name: FLOTILLA_TLS_CA, value: /etc/flotilla/ca.crt }
                      - { name: FLOTILLA_TOKEN_FILE, value: /etc/flotilla/tokens }
