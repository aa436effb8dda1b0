# shellcheck shell=bash
# Requests that several scripts send to the installation in `namespace`.

OBJECTS=app.kubernetes.io/name=flotilla
STORES=$OBJECTS,app.kubernetes.io/component=store

# Another terminal can change the current context while a script waits. In a pod there is none, and `context` is empty.
keep_context() {
  kubectl_path=$(type -P kubectl) || fail 'kubectl is not on the PATH: install version 1.31 or later'
  context=$("$kubectl_path" config current-context 2>/dev/null) || context=''
}

# A kuberc file can change the default of any flag, and a diff viewer can exit with 0 after differences.
# That file can also forbid the credential plugin of the context, so one request is first sent with it.
ignore_preferences() {
  if [ -f "${KUBERC:-$HOME/.kube/kuberc}" ]; then
    kubectl version --client=false >/dev/null || fail 'kubectl cannot reach the cluster with your preferences, and nothing was changed'
  fi
  export KUBERC=off
  unset KUBECTL_EXTERNAL_DIFF
}

kubectl() { "$kubectl_path" --context="$context" "$@"; }
kube() { kubectl --namespace "$namespace" "$@"; }

# `field OBJECT PATH` prints a field, or nothing if the object or the field does not exist.
field() { kube get "$1" --ignore-not-found --output "jsonpath={$2}"; }

# A script that cannot tell its progress from the objects keeps it in an annotation of the StatefulSet.
# The annotation is visible from every machine, and is deleted with the installation.
recorded() { field statefulset/flotilla ".metadata.annotations.flotilla/$1"; }
record() { kube annotate --overwrite statefulset/flotilla "flotilla/$1=$2" >/dev/null; }
remove_record() { kube annotate statefulset/flotilla "flotilla/$1-" >/dev/null; }

# `access_entry user|role NAME` prints its row of the list with single spaces, or nothing.
access_entry() {
  kube exec flotilla-0 -- flotilla "$1" list | awk -v name="$2" 'NR > 1 && $1 == name { $1 = $1; print }'
}

create_namespace() {
  local existing
  step "Creating the namespace $namespace, unless it exists"
  existing=$(field "namespace/$namespace" .metadata.name)
  [ -n "$existing" ] || kubectl create namespace "$namespace"
}

# `create_secret NAME FLAG...` accepts an existing secret only if it has the same contents.
create_secret() {
  local wanted existing
  step "Creating the secret $1"
  wanted=$(kube create secret generic "$@" --dry-run=client --output 'jsonpath={.data}')
  existing=$(field "secret/$1" .data)
  if [ -z "$existing" ]; then
    kube create secret generic "$@"
  elif [ "$existing" != "$wanted" ]; then
    fail "the secret $1 already exists with other contents, and was not changed"
  fi
}

# The selector omits a Namespace object, which would replace the labels of the namespace.
apply_secrets() {
  step "Applying $directory/secrets"
  kube apply -k "$directory/secrets" -l "$OBJECTS"
}

apply_overlay() {
  step "Applying $directory"
  kube apply -k "$directory"
}

# Creates an installation, or applies the directory to one that exists.
apply_installation() {
  local cluster
  create_namespace
  confirm_applicable_secrets
  cluster=$(field configmap/flotilla-scaler .data.clusterId)
  if [ -n "$cluster" ]; then
    confirm_current_secrets
    keeps_stores || confirm_rollout_order
  fi
  apply_secrets
  apply_overlay
}

# Whether the overlay leaves the StatefulSet unchanged, so that no rollout starts.
keeps_stores() { kube diff -k "$directory" -l "$STORES" >/dev/null 2>&1; }

# `wait_for_stores TIMEOUT`
wait_for_stores() {
  step 'Waiting until all stores are ready'
  kube wait --for=condition=Ready --timeout="$1" pod -l "$STORES"
}

# `wait_for_pod POD TIMEOUT`
wait_for_pod() {
  step "Waiting until $1 is ready"
  kube wait --for=create --timeout=5m "pod/$1"
  kube wait --for=condition=Ready --timeout="$2" "pod/$1"
}

# Kubernetes never reports the rollout of a StatefulSet as failed, so the wait has a time limit.
wait_for_rollout() {
  step 'Waiting for the rollout of the stores'
  kube rollout status statefulset/flotilla --timeout=30m
}

# kubectl also gives up at the `progressDeadlineSeconds` of a Deployment, so the manifests set the same time.
wait_for_deployments() {
  step 'Waiting for the Deployments'
  kube rollout status deployment -l "$OBJECTS" --timeout=15m
}

# A rollout starts with the last pod even if another is down.
roll_out_overlay() {
  keeps_stores || wait_for_stores 2m
  apply_overlay
  wait_for_rollout
}
