import type { ControlValue } from '@flotilla/ports';
import {
  count,
  fields,
  flag,
  invalidField,
  list,
  optional,
  optionalOf,
  type Schema,
  text,
} from '../control-fields.ts';
import {
  authLimits,
  decodeAuthPolicy,
  type RoleRecord,
  readAuthName,
  readRoleRecord,
  readUserFields,
  type UserFields,
} from './policy.ts';

/** Admin requests and results about users and roles. */

/** The code of a denied admin request. */
export const PERMISSION_DENIED = 'permission-denied';

/** A grant adds the items of each list, and a revocation removes them. */
export type AuthChange =
  | { readonly action: 'enable' | 'disable' }
  | { readonly action: 'addUser' | 'grantUser' | 'revokeUser'; readonly user: UserFields }
  | { readonly action: 'addRole' | 'grantRole' | 'revokeRole'; readonly role: RoleRecord }
  | { readonly action: 'removeUser' | 'removeRole'; readonly name: string }
  /** Adds the users and roles of a backup, and enables access control if the backup had it. */
  | { readonly action: 'import'; readonly policy: string };

/** Changes the rate limits of a user. An undefined rate stays as it is, and 0 removes its limit. */
export type LimitChange = {
  readonly name: string;
  readonly operationsPerSecond: number | undefined;
  readonly bytesPerSecond: number | undefined;
};

export const limitChangeFields: Schema<LimitChange> = {
  name: readAuthName,
  operationsPerSecond: optionalOf(count),
  bytesPerSecond: optionalOf(count),
};

export type Identity = {
  /** Undefined if the credential belongs to no user. */
  readonly user: string | undefined;
  readonly roles: readonly string[];
  readonly authEnabled: boolean;
};

export function readEncodedPolicy(value: ControlValue): string {
  const encoded = text(value, 'policy', authLimits.policyBytes);
  decodeAuthPolicy(encoded);
  return encoded;
}

export function readAuthChange(value: ControlValue): AuthChange {
  const change = fields(value, 'change');
  const action = change.action as AuthChange['action'];
  switch (action) {
    case 'enable':
    case 'disable':
      return { action };
    case 'addUser':
    case 'grantUser':
    case 'revokeUser':
      return { action, user: readUserFields(change.user, 'user') };
    case 'addRole':
    case 'grantRole':
    case 'revokeRole':
      return { action, role: readRoleRecord(change.role, 'role') };
    case 'removeUser':
    case 'removeRole':
      return { action, name: readAuthName(change.name, 'name') };
    case 'import':
      return { action, policy: readEncodedPolicy(change.policy) };
    default:
      action satisfies never;
      throw invalidField('change.action', 'known');
  }
}

export function readIdentity(value: ControlValue): Identity {
  const result = fields(value, 'result');
  return {
    user: optional(result.user, (name) => readAuthName(name, 'result.user')),
    roles: list(result.roles, 'result.roles', authLimits.listItems, readAuthName),
    authEnabled: flag(result.authEnabled, 'result.authEnabled'),
  };
}
