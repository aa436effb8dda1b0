# The three-zone deployment with TLS, for untrusted networks.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../three-zone
components:
  - ../../components/tls
