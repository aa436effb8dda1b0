#!/usr/bin/env bash
# Usage: add-user.sh -n NAMESPACE DIRECTORY USER (--prefix PREFIX | --role ROLE)
#
# Adds a user, and puts its token in DIRECTORY/secrets/USER.token and in the new secret USER.
#
#   --prefix PREFIX         give the user a new role of the same name, which reads and writes these keys
#   --role ROLE             give the user an existing role, such as monitor

# shellcheck source=lib/common.sh
source "$(dirname "$0")/lib/common.sh"
parse_arguments 'DIRECTORY USER' '--prefix= --role=' "$@"
take_directory
user=${operands[1]} prefix=$(option --prefix) role=$(option --role)
check_name user "$user"
[[ -n $prefix && -z $role || -z $prefix && -n $role ]] || fail_usage 'give either --prefix or --role'
token=$directory/secrets/$user.token

# `fail_taken KIND [ADVICE]`
fail_taken() {
  [ -z "$unfinished" ] ||
    fail "the $1 $user already exists, and an unfinished run with $unfinished may have added it. Repeat that run, choose another name, or remove the $1 if that run has added it"
  fail "the $1 $user already exists$2"
}

confirm_installation
step "Checking that the name $user is free"
[ ! -e "$token" ] || fail "$token already exists. Keep it, because it may hold the only copy of a valid token"
existing_user=$(access_entry user "$user")
existing_role=$(access_entry role "$user")
# The token is saved before the cluster learns it, and keeps this name until the end.
# Only a run with the same option continues, because it would otherwise add to the grants of the earlier one.
if [ -n "$prefix" ]; then request="--prefix $prefix"; else request="--role $role"; fi
unfinished=''
if [[ -s $token.new && -f $token.request ]]; then unfinished=$(cat "$token.request"); fi
if [ "$unfinished" != "$request" ]; then
  existing_secret=$(field "secret/$user" .metadata.name)
  [ -z "$existing_user" ] || fail_taken user
  [[ -z $existing_role || -z $prefix ]] || fail_taken role ": to use it, give --role $user"
  [ -z "$existing_secret" ] || fail_taken secret
  write_whole "$token.new" new_token
  write_whole "$token.request" printf '%s\n' "$request"
fi

if [ -n "$prefix" ]; then
  role=$user
  step "Adding the role $role"
  [ -n "$existing_role" ] || kube exec flotilla-0 -- flotilla role add "$role"
  kube exec flotilla-0 -- flotilla role grant "$role" --prefix="$prefix"
fi
step "Adding the user $user"
if [ -z "$existing_user" ]; then
  kube exec -i flotilla-0 -- flotilla user add "$user" --role="$role" --tokens-from - <"$token.new"
else
  kube exec -i flotilla-0 -- flotilla user grant "$user" --role="$role" --tokens-from - <"$token.new"
fi
create_secret "$user" --from-file="$directory/secrets/ca.crt" --from-file=token="$token.new"
mv "$token.new" "$token"
rm "$token.request"
step "The user $user is added. Update your copy of $directory/secrets"
