apiVersion: v1
kind: ServiceAccount
metadata:
  name: flotilla-scaler
  labels:
    app.kubernetes.io/name: flotilla
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: flotilla-scaler
  labels:
    app.kubernetes.io/name: flotilla
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [flotilla]
    verbs: [get]
  # Only the count. A patch of the StatefulSet itself could run any image with any secret of the namespace.
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [flotilla]
    verbs: [patch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [flotilla-scaler]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: flotilla-scaler
  labels:
    app.kubernetes.io/name: flotilla
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: flotilla-scaler
subjects:
  - kind: ServiceAccount
    name: flotilla-scaler
