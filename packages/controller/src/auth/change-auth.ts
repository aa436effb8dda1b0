import {
  ADMIN_ROLE,
  type AuthChange,
  type AuthPolicy,
  authLimits,
  type ClusterConfig,
  clusterFormat,
  decodeAuthPolicy,
  encodeAuthPolicy,
  features,
  type LimitChange,
  limitChangeFields,
  MONITOR_ROLE,
  readAuthChange,
} from '@flotilla/wire';
import { credentialsOf, withRevocations } from '@flotilla/wire/internal/revocations';
import { supports } from '@flotilla/wire/internal/versions';
import { type Decision, type Refused, refused, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { editLimits, editPolicy } from './edit-policy.ts';

/** Changes users or roles. */
export interface ChangeAuthCommand {
  readonly kind: 'changeAuth';
  readonly change: AuthChange;
}

export interface LimitUserCommand extends LimitChange {
  readonly kind: 'limitUser';
}

export const authCommands: CommandSpecs<ChangeAuthCommand | LimitUserCommand> = {
  limitUser: {
    since: features.userLimits,
    read: field.all(limitChangeFields),
    decide: ({ config }, change) => limitUser(config, change),
  },
  changeAuth: {
    since: features.accessControl,
    read: field.all({ change: readAuthChange }),
    decide: ({ config }, { change }) => changeAuth(config, change),
  },
};

const builtInRoles: readonly string[] = [ADMIN_ROLE, MONITOR_ROLE];

/** Decides a change of users or roles. The checks apply to the resulting policy, so no kind of change avoids them. */
export function changeAuth(config: ClusterConfig, change: AuthChange): Decision {
  const roleName = 'role' in change ? change.role.name : change.action === 'removeRole' ? change.name : '';
  if (builtInRoles.includes(roleName))
    return refused('role-exists', `role ${roleName} is built in and cannot be changed`);
  const before = decodeAuthPolicy(config.extensions?.auth);
  const after = editPolicy(before, change, clusterFormat(config));
  if ('kind' in after) return after;
  const imported = change.action === 'import' ? [decodeAuthPolicy(change.policy)] : [];
  const auth = encodeChanged(config, after, before, ...imported);
  const problem =
    sizeProblem(after, auth) ??
    roleProblem(after, change) ??
    credentialProblem(after) ??
    lockoutProblem(after);
  if (problem !== undefined) return problem;
  const cause = causeOf(change);
  if (auth === encodeAuthPolicy(before)) return unchanged(`already done: ${cause}`);
  return { kind: 'changed', cause, message: cause, extensions: { auth } };
}

function limitUser(config: ClusterConfig, change: LimitChange): Decision {
  const before = decodeAuthPolicy(config.extensions?.auth);
  const after = editLimits(before, change);
  if ('kind' in after) return after;
  const auth = encodeChanged(config, after, before);
  if (auth === config.extensions?.auth) return unchanged(`user ${change.name} already has these rate limits`);
  const cause = `rate limits of user ${change.name} changed`;
  return sizeProblem(after, auth) ?? { kind: 'changed', cause, message: cause, extensions: { auth } };
}

function encodeChanged(config: ClusterConfig, policy: AuthPolicy, ...sources: AuthPolicy[]): string {
  const hasRecord = supports(clusterFormat(config), 'revocations');
  return encodeAuthPolicy(hasRecord ? withRevocations(policy, ...sources) : policy);
}

/**
 * Describes a change of access control. Every client receives the cause of a config, so it names no prefix or
 * credential.
 */
function causeOf(change: AuthChange): string {
  switch (change.action) {
    case 'enable':
    case 'disable':
      return `access control ${change.action}d`;
    case 'addUser':
      return `user ${change.user.name} added`;
    case 'grantUser':
      return `access granted to user ${change.user.name}`;
    case 'revokeUser':
      return `access revoked from user ${change.user.name}`;
    case 'removeUser':
      return `user ${change.name} removed`;
    case 'addRole':
      return `role ${change.role.name} added`;
    case 'grantRole':
      return `access granted to role ${change.role.name}`;
    case 'revokeRole':
      return `access revoked from role ${change.role.name}`;
    case 'removeRole':
      return `role ${change.name} removed`;
    case 'import':
      return 'users and roles restored';
  }
}

function sizeProblem({ users, roles }: AuthPolicy, encoded: string): Refused | undefined {
  const { listItems, policyBytes } = authLimits;
  if (encoded.length > policyBytes)
    return refused('limit-reached', `users and roles would exceed ${policyBytes} bytes: remove unused ones`);
  const large = [...users, ...roles].find((record) =>
    Object.values(record).some((items) => Array.isArray(items) && items.length > listItems),
  );
  return (
    large &&
    refused(
      'limit-reached',
      `${large.name} would have more than ${listItems} grants of one kind: revoke some first`,
    )
  );
}

function roleProblem({ users, roles }: AuthPolicy, { action }: AuthChange): Refused | undefined {
  const known = new Set([...builtInRoles, ...roles.map(({ name }) => name)]);
  for (const user of users) {
    const missing = user.roles.find((role) => !known.has(role));
    if (missing === undefined) continue;
    return action === 'removeRole'
      ? refused('role-in-use', `user ${user.name} has role ${missing}: revoke it first`)
      : refused('unknown-role', `there is no role ${missing}: see flotilla role list`);
  }
  return undefined;
}

function credentialProblem({ users }: AuthPolicy): Refused | undefined {
  const owners = new Map<string, string>();
  for (const user of users) {
    for (const credential of credentialsOf(user)) {
      const owner = owners.get(credential);
      if (owner !== undefined)
        return refused(
          'credential-in-use',
          `users ${owner} and ${user.name} would share a token or certificate: give each its own`,
        );
      owners.set(credential, user.name);
    }
  }
  return undefined;
}

function lockoutProblem({ enabled, users }: AuthPolicy): Refused | undefined {
  if (!enabled || users.some((user) => user.roles.includes(ADMIN_ROLE) && credentialsOf(user).length > 0))
    return undefined;
  return refused(
    'last-admin',
    'no admin with a token or certificate would remain: first run flotilla user add NAME --role admin --new-token FILE',
  );
}
