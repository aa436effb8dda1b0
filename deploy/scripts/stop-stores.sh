#!/usr/bin/env bash
# Usage: stop-stores.sh -n NAMESPACE --survivor POD LOST_POD... [--unchecked]
#
# Begins the recovery from a lost quorum. First check that the nodes of the lost pods are powered off.
# It deletes the lost pods and their claims, and retains their volumes. All pods then run without a store.
# It refuses if the cluster has all its quorums, or if a replica answers in a lost pod.
#
#   --survivor POD          a pod that has its data, and still runs its store
#   --unchecked             no store runs that could check the lost pods, and you have checked them yourself

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
# shellcheck source=lib/recovery.sh
source "$scripts/lib/recovery.sh"
parse_arguments LOST_POD... '--survivor= --unchecked' "$@"
survivor=$(option --survivor) lost=("${operands[@]}")
[ -n "$survivor" ] || fail_usage 'name a surviving pod with --survivor'
check_pods "$survivor" "${lost[@]}"

# The record `lost` has an entry POD=UID for each claim that may be deleted. Its pod then gets a claim with another UID.
step 'Looking for an earlier run'
stopped=$(stop_patch)
entries='' recovery=''
if [ -n "$stopped" ]; then
  entries=$(recorded lost)
  recovery=$(recorded recovery)
fi
added=()
for pod in "${lost[@]}"; do [[ " $entries" == *" $pod="* ]] || added+=("$pod"); done

if ((${#added[@]} > 0)); then
  if has_option --unchecked; then
    [[ " ${lost[*]} " != *" $survivor "* ]] || fail "$survivor is named both as the survivor and as lost"
  elif [ -n "$stopped" ]; then
    fail "the stores are being stopped, so none can check ${added[*]}. Check the names yourself, and add --unchecked"
  else
    step "Checking that a quorum is lost with ${lost[*]}"
    kube exec "$survivor" -- flotilla can-discard --lost-quorum "${lost[@]}"
  fi
  for pod in "${added[@]}"; do
    claim=$(field "pvc/data-$pod" .metadata.uid)
    entries+="${entries:+ }$pod=${claim:-none}"
  done
  record recovery "${recovery:-$(date -u +%Y%m%dT%H%M%SZ)}"
  record lost "$entries"
fi

step 'Retaining the volumes of the lost pods. Note their names'
claims=()
for pod in "${lost[@]}"; do
  claim=$(field "pvc/data-$pod" .metadata.uid)
  [[ " $entries " == *" $pod=$claim "* ]] || continue
  claims+=("data-$pod")
  volume=$(field "pvc/data-$pod" .spec.volumeName)
  [ -z "$volume" ] || kubectl patch persistentvolume "$volume" --patch '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'
done

step 'Patching the StatefulSet, so that its pods run no store'
kube patch statefulset flotilla --patch-file "$scripts/../recovery/stop-stores.yaml"

# A new claim stays on the node or in the zone of its first pod, and the scheduler avoids only the pods that exist.
# The other pods are therefore replaced first, and a repeated run does not delete them again.
step 'Stopping the other stores'
pods=$(kube get pod -l "$STORES" --output name)
for pod in $pods; do
  [[ " ${lost[*]} " != *" ${pod#pod/} "* ]] || continue
  stopped=$(field "$pod" ".spec$STOPPED")
  [ -n "$stopped" ] || kube delete "$pod" --ignore-not-found --timeout=5m
done
wait_for_pod "$survivor" 10m

step 'Deleting the lost pods and their claims'
((${#claims[@]} == 0)) || kube delete pvc "${claims[@]}" --wait=false --ignore-not-found
kube delete pod "${lost[@]}" --force --wait=false --ignore-not-found
step 'The stores are stopped. Continue with copy-survivors.sh'
