# Serves Redis clients at flotilla-gateway:6379 (docs/guide/redis.md). If the stores use TLS, use gateway-tls instead.
# In a new deployment, also add gateway-prefix.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - gateway.yaml
images:
  - name: flotilla
    newTag: 0.9.0
