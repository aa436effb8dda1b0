#!/usr/bin/env bash
# Usage: upgrade.sh -n NAMESPACE DIRECTORY
#
# Applies an overlay with new manifests, if all stores are ready, and waits until every pod has been replaced.
#

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
parse_arguments DIRECTORY '' "$@"
take_directory

confirm_installation_if_secrets
roll_out_overlay
wait_for_deployments
step 'All pods are up to date'
