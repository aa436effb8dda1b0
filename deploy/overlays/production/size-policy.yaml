# Refuses a number of stores that the scaler could never reach. The ConfigMap is applied together with the certificates.
# Without transformers/per-namespace, all installations share this policy.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: flotilla-size
  labels:
    app.kubernetes.io/name: flotilla
spec:
  # The policy protects no data, so an error must not block a change.
  failurePolicy: Ignore
  paramKind:
    apiVersion: v1
    kind: ConfigMap
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets]
        resourceNames: [flotilla]
  variables:
    - name: stores
      expression: object.metadata.annotations['flotilla/stores']
  validations:
    - expression: >-
        variables.stores.matches('^[1-9][0-9]{0,8}$') &&
        int(variables.stores) >= 3 && int(variables.stores) <= int(params.data.maxStores)
      reason: Forbidden
      messageExpression: >-
        'flotilla/stores must be from 3 to ' + params.data.maxStores + ', the number of certificates. ' +
        'For more, run `flotilla kubernetes renew DIR --max-stores N` and apply DIR/secrets'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: flotilla-size
  labels:
    app.kubernetes.io/name: flotilla
spec:
  policyName: flotilla-size
  validationActions: [Deny]
  paramRef:
    name: flotilla-certificates
    parameterNotFoundAction: Allow
