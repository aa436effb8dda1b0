# Refuses a replica count that would remove stores that are in use. All installations in a Kubernetes cluster share these
# two objects. Each request is checked against the ConfigMap of its own namespace, if there is one.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: flotilla-min-replicas
  labels:
    app.kubernetes.io/name: flotilla
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: v1
    kind: ConfigMap
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [flotilla]
  variables:
    - name: minimum
      expression: int(params.?data.?minReplicas.orValue('0'))
    # The scale subresource omits a count of 0.
    - name: replicas
      expression: object.?spec.?replicas.orValue(0)
  validations:
    - expression: >-
        variables.replicas >= variables.minimum ||
        (oldObject != null && variables.replicas >= oldObject.?spec.?replicas.orValue(0))
      messageExpression: >-
        'Flotilla uses ' + params.data.minReplicas + ' pods: ' + (oldObject == null
        ? 'create the StatefulSet with that replica count'
        : 'change the annotation flotilla/stores instead of the replica count')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: flotilla-min-replicas
  labels:
    app.kubernetes.io/name: flotilla
spec:
  policyName: flotilla-min-replicas
  validationActions: [Deny]
  paramRef:
    name: flotilla-scaler
    parameterNotFoundAction: Allow
