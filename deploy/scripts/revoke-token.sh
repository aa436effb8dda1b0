#!/usr/bin/env bash
# Usage: revoke-token.sh -n NAMESPACE DIRECTORY (app | jobs)
#
# Revokes the tokens that rotate-token.sh has replaced. First wait until every pod uses the new token.
#

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
parse_arguments 'DIRECTORY USER' '' "$@"
take_directory
user=${operands[1]}
[[ $user == app || $user == jobs ]] || fail_usage "the user must be app or jobs, not \"$user\""
token=$directory/secrets/$user.token

confirm_installation
[ ! -e "$token.new" ] || fail 'the rotation has not finished: run rotate-token.sh again'
[ -f "$token.old" ] || fail "$token.old does not exist, so there is no token to revoke"
confirm_current_secrets

step "Revoking the old tokens of $user"
old_tokens=$(cat "$token.old")
for old in $old_tokens; do
  # An interrupted run may have revoked it.
  answer=$(kube exec -i flotilla-0 -- flotilla user revoke "$user" --tokens-from - <<<"$old" 2>&1) ||
    [[ $answer == *'lacks one of these grants'* ]] || fail "$answer"
done
remaining=$(access_entry user "$user" | cut -d ' ' -f 4)
rm "$token.old"
step "The tokens of $token.old are revoked"
[[ $remaining != *,* ]] ||
  echo "$script: warning: $user still has several tokens, with the IDs $remaining. The secret has $(token_id "$token"). Revoke those that you do not need with flotilla user revoke $user --token-id ID" >&2
