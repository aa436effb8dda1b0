#!/usr/bin/env bash
# Usage: check-secrets.sh -n NAMESPACE DIRECTORY
#
# Fails unless DIRECTORY/secrets equals the secrets in Kubernetes. It changes nothing.
# Run it before you change a file there, because applying an outdated copy brings back revoked tokens and former keys.
#

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
parse_arguments DIRECTORY '' "$@"
take_directory

confirm_installation
confirm_current_secrets
step "$directory/secrets is up to date"
