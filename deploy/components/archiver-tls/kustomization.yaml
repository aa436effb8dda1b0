# The archiver for stores with `components/tls`. Like a job, it uses the first token and does not see the stores' keys.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../archiver
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: flotilla-archiver }
      spec:
        template:
          spec:
            volumes:
              - name: tls
                secret:
                  secretName: flotilla-tls
                  # 0440: not world-readable.
                  defaultMode: 288
                  items: [{ key: ca.crt, path: ca.crt }, { key: tokens, path: tokens }]
            containers:
              - name: archiver
                volumeMounts: [{ name: tls, mountPath: /etc/flotilla, readOnly: true }]
                env:
                  - { name: FLOTILLA_TLS_CA, value: /etc/flotilla/ca.crt }
                  - { name: FLOTILLA_TOKEN_FILE, value: /etc/flotilla/tokens }
