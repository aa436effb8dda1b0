# All installations in a Kubernetes cluster share these policies. They do not affect a namespace without a scaler.

# Only the scaler may remove pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: flotilla-scale-down
  labels:
    app.kubernetes.io/name: flotilla
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [flotilla]
  matchConditions:
    # The scale subresource omits a count of 0.
    - name: removes-pods
      expression: >-
        object.?spec.?replicas.orValue(0) < oldObject.?spec.?replicas.orValue(0) ||
        object.?spec.?ordinals.?start.orValue(0) != oldObject.?spec.?ordinals.?start.orValue(0)
    - name: has-scaler
      expression: >-
        authorizer.serviceAccount(request.namespace, 'flotilla-scaler').group('apps').resource('statefulsets')
        .subresource('scale').namespace(request.namespace).name(request.name).check('patch').allowed()
  validations:
    - expression: request.userInfo.username == 'system:serviceaccount:' + request.namespace + ':flotilla-scaler'
      messageExpression: >-
        'Flotilla uses ' + string(oldObject.spec.replicas) + ' pods: change the annotation flotilla/stores instead of the replica count'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: flotilla-scale-down
  labels:
    app.kubernetes.io/name: flotilla
spec:
  policyName: flotilla-scale-down
  validationActions: [Deny]
---
# A recreated StatefulSet must keep the pods in use. Its default is one pod.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: flotilla-recreate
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
        operations: [CREATE]
        resources: [statefulsets]
        resourceNames: [flotilla]
  validations:
    - expression: object.spec.replicas >= int(params.?data.?minReplicas.orValue('0'))
      messageExpression: >-
        'Flotilla uses ' + params.data.minReplicas + ' pods: create the StatefulSet with that replica count'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: flotilla-recreate
  labels:
    app.kubernetes.io/name: flotilla
spec:
  policyName: flotilla-recreate
  validationActions: [Deny]
  # In the namespace of the request.
  paramRef:
    name: flotilla-scaler
    parameterNotFoundAction: Allow
