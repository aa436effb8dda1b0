#!/usr/bin/env bash
# Usage: copy-survivors.sh -n NAMESPACE DIRECTORY POD... [--incomplete-export]
#
# Copies the files of each stopped survivor on its own volume, exports its records to DIRECTORY/safety-copy, and prints
# the plan of the recovery. Name every survivor: the recovery fences all other stores.
#
#   --incomplete-export     continue if a survivor has records that cannot be read

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
# shellcheck source=lib/recovery.sh
source "$scripts/lib/recovery.sh"
parse_arguments 'DIRECTORY POD...' --incomplete-export "$@"
take_directory
survivors=("${operands[@]:1}")
check_pods "${survivors[@]}"

# `whole_output POD CODES ARGUMENT...` prints the output of `flotilla`, and fails unless its exit code is one of the digits CODES.
# `kubectl exec` can lose the end of the output and still succeed, so the pod sends the exit code as a last line.
whole_output() {
  local program='console.log("exit", child_process.spawnSync("flotilla", process.argv.slice(1), { stdio: "inherit" }).status + "")'
  kube exec "$1" -- node -e "$program" "${@:3}" | LC_ALL=C awk -v accepted="^exit [$2]\$" -v script="$script" '
    NR > 1 { print last }
    { last = $0 }
    END {
      if (last !~ /^exit /) print script ": the output of the pod was cut short" > "/dev/stderr"
      exit last !~ accepted
    }'
}

if has_option --incomplete-export; then export_codes=02; else export_codes=0; fi

find_recovery
umask 077
mkdir -p "$files"
# The exports are not encrypted.
echo '*' >"$files/.gitignore"
# This file tells rebuild-cluster.sh that every survivor has its copy.
rm -f "$files/survivors"

reports=()
for pod in "${survivors[@]}"; do
  wait_for_pod "$pod" 10m
  step "Copying the files of $pod"
  kube exec -i "$pod" -- node - save "$recovery" <"$scripts/../recovery/safety-copy.cjs"
  step "Exporting the records of $pod to $files/$pod.jsonl"
  [ -f "$files/$pod.jsonl" ] ||
    write_whole "$files/$pod.jsonl" whole_output "$pod" "$export_codes" dump --from-disk /var/lib/flotilla
  step "Writing the report of $pod"
  [ -f "$files/$pod.report" ] || write_whole "$files/$pod.report" whole_output "$pod" 0 recover /var/lib/flotilla --report
  reports+=("$files/$pod.report")
done

step 'Planning the recovery'
write_whole "$files/reports" cat "${reports[@]}"
kube exec -i "${survivors[0]}" -- flotilla recover /var/lib/flotilla --reports - --plan <"$files/reports"
write_whole "$files/survivors" echo "${survivors[*]}"
step 'Read the plan. To carry it out, run rebuild-cluster.sh'
