#!/usr/bin/env bash
# Usage: install.sh -n NAMESPACE DIRECTORY
#
# Applies the secrets and the overlay of an installation, and waits for the cluster and its first backup.
#

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
parse_arguments DIRECTORY '' "$@"
take_directory

require_secrets
confirm_overlay_namespace
apply_installation
wait_for_deployments
step 'The cluster is installed'
