#!/usr/bin/env bash
# Usage: recreate-statefulset.sh -n NAMESPACE DIRECTORY
#
# Replaces the StatefulSet with that of the overlay, and keeps its pods and their number.
#

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
parse_arguments DIRECTORY '' "$@"
take_directory

confirm_installation_id
step "Rendering the StatefulSet of $directory"
stores=$(kube create -k "$directory" -l app.kubernetes.io/component=store --dry-run=client --output yaml)

# While there is no StatefulSet, a ConfigMap has the replica count.
replicas=$(field statefulset/flotilla .spec.replicas)
if [ -n "$replicas" ]; then
  step "Deleting the StatefulSet, and keeping its $replicas pods"
  kube create configmap flotilla-replicas --from-literal="replicas=$replicas" --dry-run=client --output yaml | kube apply -f -
  kube delete statefulset flotilla --cascade=orphan
else
  step 'Continuing without a StatefulSet'
  replicas=$(field configmap/flotilla-replicas .data.replicas)
  [ -n "$replicas" ] || fail "the namespace $namespace has no StatefulSet flotilla: check the name, or apply the overlay"
  surplus=$(field "pod/flotilla-$replicas" .metadata.name)
  [ -z "$surplus" ] || fail "the ConfigMap flotilla-replicas has the count $replicas, which would remove $surplus: correct it"
fi

step 'Creating the StatefulSet'
count='{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"flotilla"},"spec":{"replicas":'$replicas'}}'
kubectl patch --local -f - --patch "$count" --output yaml <<<"$stores" | kube create -f -
# Flux removes the fields of kubectl's managers that are not in Git.
kube apply --server-side --field-manager=flotilla-count -f - <<<"$count"
kube delete configmap flotilla-replicas --ignore-not-found

apply_overlay
wait_for_rollout
step 'The StatefulSet is recreated'
