# The gateway with TLS to its clients and to the stores. Create the secret first:
#   kubectl create secret generic flotilla-gateway --from-file=ca.crt --from-file=gateway.crt --from-file=gateway.key
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../gateway
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: flotilla-gateway }
      spec:
        template:
          spec:
            securityContext: { fsGroup: 65532 }
            volumes:
              - name: tls
                # 0440: not world-readable.
                secret: { secretName: flotilla-gateway, defaultMode: 288 }
            containers:
              - name: gateway
                args:
                  - gateway
                  - --listen=[::]:6379
                  - --monitor=[::]:7402
                  - --listen-cert=/etc/flotilla/gateway.crt
                  - --listen-key=/etc/flotilla/gateway.key
                  - --tls-ca=/etc/flotilla/ca.crt
                volumeMounts: [{ name: tls, mountPath: /etc/flotilla, readOnly: true }]
