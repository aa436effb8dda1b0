# Keeps Redis clients away from the keys of native clients. List it after gateway or gateway-tls.
# Keys that were stored without the prefix are no longer visible to Redis clients.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: Deployment, name: flotilla-gateway }
    patch: |
      - { op: add, path: /spec/template/spec/containers/0/args/-, value: --prefix=redis/ }
      - { op: add, path: /spec/template/spec/containers/0/args/-, value: --disable-commands=flushall }
