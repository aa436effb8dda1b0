# Without TLS or tokens, network access to a store grants full access. This policy allows other stores, pods in this
# namespace labelled `flotilla-client: "true"`, and Prometheus in the `monitoring` namespace.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: flotilla
  labels:
    app.kubernetes.io/name: flotilla
spec:
  podSelector:
    matchLabels: &stores
      app.kubernetes.io/name: flotilla
      app.kubernetes.io/component: store
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: store
      from:
        - podSelector:
            matchLabels: *stores
        - podSelector:
            matchLabels:
              flotilla-client: "true"
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
  egress:
    - ports:
        - port: 7401
      to:
        - podSelector:
            matchLabels: *stores
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
