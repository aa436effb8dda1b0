# gateway-http for gateway-tls. Without `appProtocol`, Istio would expect plaintext on a port named `http`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../gateway-http
patches:
  - target: { kind: Service, name: flotilla-gateway }
    patch: |
      - { op: add, path: /spec/ports/1/appProtocol, value: https }
