apiVersion: builtin
kind: PatchTransformer
metadata:
  name: add-namespace-selector
target: { kind: ValidatingAdmissionPolicyBinding, labelSelector: app.kubernetes.io/name=flotilla }
patch: |
  - op: add
    path: /spec/matchResources
    value:
      namespaceSelector:
        matchExpressions: [{ key: kubernetes.io/metadata.name, operator: In, values: [NAMESPACE] }]
---
# Kustomize sets a namespace on these cluster-wide objects, which some tools refuse. Adding it first allows for versions that do not.
apiVersion: builtin
kind: PatchTransformer
metadata:
  name: remove-namespace-field
target:
  {
    kind: ValidatingAdmissionPolicy|ValidatingAdmissionPolicyBinding,
    labelSelector: app.kubernetes.io/name=flotilla,
  }
patch: |
  - { op: add, path: /metadata/namespace, value: unused }
  - { op: remove, path: /metadata/namespace }
---
# Appends a dot and the namespace to each name. A namespace has no dot, so two installations never get the same name.
apiVersion: builtin
kind: ReplacementTransformer
metadata:
  name: append-namespace
replacements:
  - source: { kind: StatefulSet, name: flotilla, fieldPath: metadata.namespace }
    targets:
      - select: { kind: ValidatingAdmissionPolicy, labelSelector: app.kubernetes.io/name=flotilla }
        fieldPaths: [metadata.name]
        options: { delimiter: ".", index: 1 }
      - select: { kind: ValidatingAdmissionPolicyBinding, labelSelector: app.kubernetes.io/name=flotilla }
        fieldPaths: [metadata.name, spec.policyName]
        options: { delimiter: ".", index: 1 }
      - select: { kind: ValidatingAdmissionPolicyBinding, labelSelector: app.kubernetes.io/name=flotilla }
        fieldPaths: [spec.matchResources.namespaceSelector.matchExpressions.0.values.0]
      - select: { kind: ClusterRole, labelSelector: app.kubernetes.io/name=flotilla }
        fieldPaths: [metadata.name]
        options: { delimiter: ".", index: 1 }
      - select: { kind: ClusterRoleBinding, labelSelector: app.kubernetes.io/name=flotilla }
        fieldPaths: [metadata.name, roleRef.name]
        options: { delimiter: ".", index: 1 }
