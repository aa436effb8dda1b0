# Keeps the gateways and the archiver from taking the room of the stores in a new installation. List it after them.
# The StatefulSet starts with one pod, and the scaler adds the others together. These pods wait until one of those has a node.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      kind: Deployment
      labelSelector: app.kubernetes.io/name=flotilla,app.kubernetes.io/component in (gateway,archiver,standby)
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: any }
      spec:
        template:
          spec:
            affinity:
              podAffinity:
                requiredDuringSchedulingIgnoredDuringExecution:
                  # All Linux nodes have the same value, so the rule does not choose among them.
                  - topologyKey: kubernetes.io/os
                    labelSelector:
                      matchLabels:
                        app.kubernetes.io/name: flotilla
                        app.kubernetes.io/component: store
                      matchExpressions:
                        - { key: statefulset.kubernetes.io/pod-name, operator: NotIn, values: [flotilla-0] }
