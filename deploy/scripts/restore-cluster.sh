#!/usr/bin/env bash
# Usage: restore-cluster.sh -n NAMESPACE DIRECTORY [-- FLAG...]
#
# Installs an empty cluster, and restores the data, users and roles of the last restore point.
# It refuses a cluster that has keys. The restore gets each FLAG, such as --at=TIME or --timeline=NAME.
#

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
# shellcheck source=lib/jobs.sh
source "$scripts/lib/jobs.sh"
parse_arguments DIRECTORY -- "$@"
take_directory
job=flotilla-restore

prepare_cluster() {
  local existing keys
  step 'Checking that the cluster is empty'
  existing=$(field "job/$job" .metadata.name)
  [ -z "$existing" ] || fail "the job $job already exists: wait until it has ended, read its log, and delete it"
  keys=$(kube exec flotilla-0 -- flotilla count "")
  [ "$keys" = 0 ] || fail "the cluster is not empty: it has $keys keys"

  # A restore keeps existing users and roles.
  step 'Removing the user and the role app, to get those of the backup'
  existing=$(access_entry user app)
  [ -z "$existing" ] || kube exec flotilla-0 -- flotilla user remove app
  existing=$(access_entry role app)
  [ -z "$existing" ] || kube exec flotilla-0 -- flotilla role remove app
}

require_secrets
confirm_overlay_namespace
apply_installation
step 'Waiting for the cluster'
kube rollout status deployment/flotilla-scaler --timeout=15m
job_from flotilla-restore "$job" append "${passed_on[@]}"

stage=$(recorded restore)
if [ -z "$stage" ]; then
  prepare_cluster
  record restore started
fi
if [ "$stage" != loaded ]; then
  start_job "$job"
  wait_for_job "$job"
  record restore loaded
fi
delete_job "$job"

step 'Granting the current token to the user app, if the backup has that user'
app=$(access_entry user app)
[ -z "$app" ] || kube exec -i flotilla-0 -- flotilla user grant app --tokens-from - <"$directory/secrets/app.token"
remove_record restore
step 'The cluster is restored'
