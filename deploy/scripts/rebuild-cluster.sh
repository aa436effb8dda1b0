#!/usr/bin/env bash
# Usage: rebuild-cluster.sh -n NAMESPACE DIRECTORY --accept-data-loss
#
# Carries out the plan that copy-survivors.sh has printed, starts the stores, and gives every group its replicas again.
#
#   --accept-data-loss      required, because the recovery can lose acknowledged writes

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
# shellcheck source=lib/recovery.sh
source "$scripts/lib/recovery.sh"
parse_arguments DIRECTORY --accept-data-loss "$@"
take_directory
has_option --accept-data-loss || fail_usage 'read the plan of copy-survivors.sh, and add --accept-data-loss'

find_recovery
[ -f "$files/survivors" ] || fail "$files has no plan: first run copy-survivors.sh"
read -ra survivors <"$files/survivors"

stopped=$(stop_patch)
if [ -n "$stopped" ]; then
  # All survivors get the same reports, so the stores that the plan fences are the lost ones.
  step 'Reading the plan'
  plan=$(kube exec -i "${survivors[0]}" -- flotilla recover /var/lib/flotilla --reports - --plan --json <"$files/reports")
  lost=$(sed -n 's/.*"fenced":\[\([^]]*\)\].*/\1/p' <<<"$plan" | tr -d '"')
  for pod in "${survivors[@]}"; do
    step "Rebuilding $pod"
    kube exec -i "$pod" -- flotilla recover /var/lib/flotilla --reports - ${lost:+"--lost=$lost"} --accept-data-loss <"$files/reports"
  done
  touch "$files/rebuilt"
  step 'Removing the patch of the StatefulSet'
  kube rollout undo statefulset/flotilla
  stopped=$(stop_patch)
  [ -z "$stopped" ] ||
    fail 'the previous revision of the StatefulSet also has the patch: choose an earlier one with kubectl rollout undo --to-revision, and run the same command again'
fi
[ -f "$files/rebuilt" ] || fail 'the stores were started before the recovery: begin again with stop-stores.sh'

step 'Starting the stores'
pods=$(kube get pod -l "$STORES" --output name)
idle=()
for pod in $pods; do
  stopped=$(field "$pod" ".spec$STOPPED")
  [ -z "$stopped" ] || idle+=("$pod")
done
# If kubectl waits for several pods, it can take a new pod for the deleted one of the same name, and wait forever.
((${#idle[@]} == 0)) || kube delete "${idle[@]}" --wait=false --ignore-not-found

scaler=$(field configmap/flotilla-scaler .metadata.name)
if [ -n "$scaler" ]; then
  step 'Waiting until the scaler has given every group its replicas'
  count=$(field statefulset/flotilla .metadata.annotations.flotilla/stores)
  kube patch configmap flotilla-scaler --patch '{"data":{"clusterId":null,"stores":""}}'
  kube wait --for="jsonpath={.data.stores}=$count" --timeout=1h configmap/flotilla-scaler
else
  wait_for_rollout
  step 'Giving every group its replicas'
  kube exec "${survivors[0]}" -- flotilla scale
fi

# Each `unfollow` and each restart would begin the archiver's full backup again.
restarted=$(recorded restarted)
if [ "$restarted" != "$recovery" ]; then
  step 'Restarting the Deployments, because the cluster has a new ID'
  kube exec "${survivors[0]}" -- flotilla backup unfollow
  deployments=$(kube get deployment -l "$OBJECTS" --output name)
  for deployment in $deployments; do kube rollout restart "$deployment"; done
  record restarted "$recovery"
fi

step 'Verifying the replicas'
kube exec "${survivors[0]}" -- flotilla verify
wait_for_deployments
remove_record lost
remove_record recovery
remove_record restarted
step 'The cluster is recovered'
