# Without transformers/per-namespace, all installations share these policies. They do not affect a namespace without a scaler.
# Each refusal is `Forbidden`. After the default, `Invalid`, tools with a force option delete the object.

# Only the scaler may remove pods. An autoscaler may not add any, because the scaler would remove them again.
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
    - name: removes-pods-or-autoscales
      expression: >-
        request.userInfo.username == 'system:serviceaccount:kube-system:horizontal-pod-autoscaler' ||
        object.?spec.?replicas.orValue(0) < oldObject.?spec.?replicas.orValue(0) ||
        object.?spec.?ordinals.?start.orValue(0) != oldObject.?spec.?ordinals.?start.orValue(0)
    - name: has-scaler
      expression: >-
        authorizer.serviceAccount(request.namespace, 'flotilla-scaler').group('apps').resource('statefulsets')
        .subresource('scale').namespace(request.namespace).name(request.name).check('patch').allowed()
  validations:
    - expression: request.userInfo.username == 'system:serviceaccount:' + request.namespace + ':flotilla-scaler'
      reason: Forbidden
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
# A recreated StatefulSet must keep the pods in use, or have the default count of 1, which the scaler then raises.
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
    - expression: object.spec.replicas == 1 || object.spec.replicas >= int(params.?data.?minReplicas.orValue('0'))
      reason: Forbidden
      messageExpression: >-
        'Flotilla uses ' + params.data.minReplicas + ' pods: create the StatefulSet with that replica count, or with none'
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
---
# A StatefulSet with the default count must keep the pods that it adopts, until its controller has seen the scaler's count.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: flotilla-keep-pods
  labels:
    app.kubernetes.io/name: flotilla
spec:
  # An error must not block evictions and rollouts.
  failurePolicy: Ignore
  paramKind:
    apiVersion: apps/v1
    kind: StatefulSet
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: flotilla
        app.kubernetes.io/component: store
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [pods]
  matchConditions:
    - name: exceeds-default-count
      expression: >-
        oldObject.metadata.name != 'flotilla-0' && !has(oldObject.metadata.deletionTimestamp) &&
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.uid == params.metadata.uid)
    - name: has-scaler
      expression: >-
        authorizer.serviceAccount(request.namespace, 'flotilla-scaler').group('apps').resource('statefulsets')
        .subresource('scale').namespace(request.namespace).name('flotilla').check('patch').allowed()
  validations:
    - expression: >-
        params.spec.replicas != 1 &&
        (params.metadata.generation != 2 || params.status.?observedGeneration.orValue(0) == 2)
      reason: Forbidden
      message: "Flotilla may use this pod: wait until the scaler has set the replica count"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: flotilla-keep-pods
  labels:
    app.kubernetes.io/name: flotilla
spec:
  policyName: flotilla-keep-pods
  validationActions: [Deny]
  paramRef:
    name: flotilla
    parameterNotFoundAction: Allow
---
# Tools with a force option delete the StatefulSet when Kubernetes rejects a change, such as a new volume size.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: flotilla-delete
  labels:
    app.kubernetes.io/name: flotilla
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [statefulsets]
        resourceNames: [flotilla]
  matchConditions:
    - name: has-scaler
      expression: >-
        authorizer.serviceAccount(request.namespace, 'flotilla-scaler').group('apps').resource('statefulsets')
        .subresource('scale').namespace(request.namespace).name('flotilla').check('patch').allowed()
  validations:
    - expression: request.options.?propagationPolicy.orValue('') == 'Orphan'
      reason: Forbidden
      message: "This would stop all Flotilla stores: use --cascade=orphan, or first delete the RoleBinding flotilla-scaler"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: flotilla-delete
  labels:
    app.kubernetes.io/name: flotilla
spec:
  policyName: flotilla-delete
  validationActions: [Deny]
