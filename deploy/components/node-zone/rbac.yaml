apiVersion: v1
kind: ServiceAccount
metadata:
  name: flotilla
  labels:
    app.kubernetes.io/name: flotilla
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: flotilla-node-reader
  labels:
    app.kubernetes.io/name: flotilla
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: flotilla-node-reader
  labels:
    app.kubernetes.io/name: flotilla
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: flotilla-node-reader
subjects:
  # An overlay's `namespace` replaces this one; `kubectl --namespace` does not.
  - kind: ServiceAccount
    name: flotilla
    namespace: default
