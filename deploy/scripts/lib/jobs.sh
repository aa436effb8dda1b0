# shellcheck shell=bash
# Runs a Job until it ends.

# Kubernetes reads $$ as $, and would replace $(NAME).
json_argument() {
  [[ $1 != *[[:cntrl:]]* ]] || fail_usage 'an argument has a control character'
  printf '"%s"' "$(sed 's/[\\"]/\\&/g; s/\$/$$/g' <<<"$1")"
}

# `job_from CRONJOB JOB append|replace ARGUMENT...` sets `manifest` to a Job with further or other arguments.
job_from() {
  local path=/spec/template/spec/containers/0/args patch='' argument value
  if [ "$3" = replace ]; then patch=",{\"op\":\"replace\",\"path\":\"$path\",\"value\":[]}"; fi
  for argument in "${@:4}"; do
    value=$(json_argument "$argument")
    patch+=",{\"op\":\"add\",\"path\":\"$path/-\",\"value\":$value}"
  done
  manifest=$(kube create job "$2" --from="cronjob/$1" --dry-run=client --output yaml)
  if [ -n "$patch" ]; then
    manifest=$(kubectl patch --local -f - --type=json --patch "[${patch#,}]" --output yaml <<<"$manifest")
  fi
}

# Each attempt has its own pod, and `logs job/NAME` would choose one of them.
print_log() {
  local pods pod
  pods=$(kube get pod -l "job-name=$1" --sort-by=.metadata.creationTimestamp --output name)
  for pod in $pods; do
    echo "--- $pod"
    kube logs "$pod" --all-containers --ignore-errors --tail=-1
  done
}

# Prints the conditions that hold, such as Complete or Failed.
job_conditions() { field "job/$1" '.status.conditions[?(@.status=="True")].type'; }

delete_job() {
  step "Deleting the job $1"
  kube delete job "$1" --ignore-not-found --cascade=foreground
}

# `start_job JOB` creates the Job in `manifest`. It continues with an existing one of the same manifest, and replaces a failed one.
start_job() {
  local checksum conditions created existing
  checksum=$(cksum <<<"$manifest")
  conditions=$(job_conditions "$1")
  if [[ $conditions == *Fail* ]]; then
    step "Printing the log of the earlier job $1, which has failed"
    print_log "$1"
    delete_job "$1"
  fi
  created=$(field "job/$1" .metadata.creationTimestamp)
  if [ -z "$created" ]; then
    step "Starting the job $1"
    kubectl annotate --local -f - "flotilla/checksum=$checksum" --output yaml <<<"$manifest" | kube create -f -
    return
  fi
  existing=$(field "job/$1" .metadata.annotations.flotilla/checksum)
  [ "$existing" = "$checksum" ] ||
    fail "the job $1 already exists with other settings: wait until it has ended, read its log, and delete it"
  step "Continuing with the job $1, created at $created"
}

# A failed Job stays, because its pods have the log.
wait_for_job() {
  local conditions
  step "Waiting for the job $1. To follow it, run: kubectl logs -n $namespace --follow job/$1"
  kube wait --for='jsonpath={.status.conditions[0].status}=True' --timeout=24h "job/$1"
  print_log "$1"
  conditions=$(job_conditions "$1")
  [[ $conditions != *Fail* ]] || fail "the job $1 has failed. Remove the cause, and run the same command again"
  kube wait --for=condition=Complete --timeout=30s "job/$1"
}
