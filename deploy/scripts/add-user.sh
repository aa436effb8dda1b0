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

confirm_installation
step "Checking that the name $user is free"
[ ! -e "$token" ] || fail "$token already exists. Keep it, because it may hold the only copy of a valid token"
existing_user=$(access_entry user "$user")
existing_role=$(access_entry role "$user")
existing_secret=$(field "secret/$user" .metadata.name)

# The token is saved before the cluster learns it, and keeps this name until the end.
# A repeated run accepts only the user and the role that it would add itself, and never changes them.
own_user='' own_role='' undo=''
if [ -s "$token.new" ]; then
  own_user="$user ${role:-$user} - $(token_id "$token.new")"
  own_role="$user $prefix $prefix"
  undo='. If an unfinished run has added it, give the option of that run, or first remove it'
fi
[[ -z $existing_user || "$existing_user " == "$own_user "* ]] || fail "the user $user already exists$undo"
[[ -z $existing_role || -z $prefix || $existing_role == "$own_role" ]] ||
  fail "the role $user already exists$undo. To share it, give --role $user"
[[ -z $existing_secret || -n $existing_user ]] || fail "the secret $user already exists"
[ -s "$token.new" ] || write_whole "$token.new" new_token

if [[ -n $prefix && -z $existing_role ]]; then
  step "Adding the role $user"
  kube exec flotilla-0 -- flotilla role add "$user" --prefix="$prefix"
fi
if [ -z "$existing_user" ]; then
  step "Adding the user $user"
  kube exec -i flotilla-0 -- flotilla user add "$user" --role="${role:-$user}" --tokens-from - <"$token.new"
fi
# A copy of the CA certificate in this secret would miss a rotation of the CA.
create_secret "$user" --from-file=token="$token.new"
mv "$token.new" "$token"
step "The user $user is added. Update your copy of $directory/secrets"
