#!/usr/bin/env bash
# Usage: rotate-token.sh -n NAMESPACE DIRECTORY (app | jobs)
#
# Grants a user a new token, and puts it in the user's secret. The old token stays valid until revoke-token.sh has run.
#

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
parse_arguments 'DIRECTORY USER' '' "$@"
take_directory
user=${operands[1]}
[[ $user == app || $user == jobs ]] || fail_usage "the user must be app or jobs, not \"$user\""
token=$directory/secrets/$user.token

confirm_installation
# An interrupted run may have replaced the token in the directory, but not yet in the secret. The comparison needs the former one.
if cmp -s "$token" "$token.new"; then
  difference=$(compare_secrets)
  if ((difference == 1)); then write_whole "$token" tail -n 1 "$token.old"; fi
fi
confirm_current_secrets
step "Granting $user a new token"
# The token is saved before the cluster learns it, and this file stays until the end.
[ -s "$token.new" ] || write_whole "$token.new" new_token
kube exec -i flotilla-0 -- flotilla user grant "$user" --tokens-from - <"$token.new"
current=$(cat "$token")
if [ "$current" != "$(cat "$token.new")" ]; then
  (umask 077 && echo "$current" >>"$token.old") || exit
  write_whole "$token" cat "$token.new"
fi
confirm_applicable_secrets
apply_secrets
rm "$token.new"
step "The secret has the new token. Update your copy of $directory/secrets, and later run revoke-token.sh"
