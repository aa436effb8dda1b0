# Also serves the HTTP API, at flotilla-gateway:7400 (docs/guide/http.md). List it after gateway or gateway-tls.
# gateway-prefix does not confine its clients.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: Deployment, name: flotilla-gateway }
    patch: |
      - { op: add, path: /spec/template/spec/containers/0/args/-, value: "--http=[::]:7400" }
      - { op: add, path: /spec/template/spec/containers/0/ports/-, value: { name: http, containerPort: 7400 } }
  - target: { kind: Service, name: flotilla-gateway }
    patch: |
      - { op: add, path: /spec/ports/-, value: { name: http, port: 7400, targetPort: http } }
  - target: { kind: NetworkPolicy, name: flotilla-gateway }
    patch: |
      - { op: add, path: /spec/ingress/0/ports/-, value: { port: http } }
