import {
  type AuthChange,
  type AuthPolicy,
  decodeAuthPolicy,
  type LimitChange,
  type RoleRecord,
  type UserFields,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { type Refused, refused } from '../commands/decision.ts';

interface Named {
  readonly name: string;
}

type Noun = 'user' | 'role';
type Lists<K extends string> = Named & { readonly [list in K]: readonly string[] };

const userLists = ['roles', 'certificates', 'tokens'] as const;
const roleLists = ['read', 'write'] as const;

/** Returns the policy after a change, without checking its consistency. */
export function editPolicy(policy: AuthPolicy, change: AuthChange, format: number): AuthPolicy | Refused {
  switch (change.action) {
    case 'enable':
    case 'disable':
      return { ...policy, enabled: change.action === 'enable' };
    case 'addUser':
      return has(policy.users, change.user)
        ? exists('user', change.user)
        : withAdded(policy, [change.user], []);
    case 'addRole':
      return has(policy.roles, change.role)
        ? exists('role', change.role)
        : withAdded(policy, [], [change.role]);
    case 'grantUser':
    case 'revokeUser': {
      const users = edit('user', policy.users, userLists, change.user, change.action === 'grantUser');
      return 'kind' in users ? users : { ...policy, users };
    }
    case 'grantRole':
    case 'revokeRole': {
      const roles = edit('role', policy.roles, roleLists, change.role, change.action === 'grantRole');
      return 'kind' in roles ? roles : { ...policy, roles };
    }
    case 'removeUser':
      if (!has(policy.users, change)) return unknown('user', change);
      return { ...policy, users: policy.users.filter(({ name }) => name !== change.name) };
    case 'removeRole':
      if (!has(policy.roles, change)) return unknown('role', change);
      return { ...policy, roles: policy.roles.filter(({ name }) => name !== change.name) };
    case 'import': {
      const { enabled, users, roles } = decodeAuthPolicy(change.policy);
      const imported = supports(format, 'userLimits') ? users : users.map(({ limits: _, ...user }) => user);
      return withAdded({ ...policy, enabled: policy.enabled || enabled }, imported, roles);
    }
  }
}

export function editLimits(policy: AuthPolicy, change: LimitChange): AuthPolicy | Refused {
  const user = policy.users.find(({ name }) => name === change.name);
  if (user === undefined) return unknown('user', change);
  const operationsPerSecond = change.operationsPerSecond ?? user.limits?.operationsPerSecond ?? 0;
  const bytesPerSecond = change.bytesPerSecond ?? user.limits?.bytesPerSecond ?? 0;
  const limits =
    operationsPerSecond + bytesPerSecond > 0 ? { operationsPerSecond, bytesPerSecond } : undefined;
  return { ...policy, users: policy.users.map((each) => (each === user ? { ...user, limits } : each)) };
}

function has(records: readonly Named[], { name }: Named): boolean {
  return records.some((record) => record.name === name);
}

function exists(noun: Noun, { name }: Named): Refused {
  return refused(`${noun}-exists`, `${noun} ${name} already exists: change it with flotilla ${noun} grant`);
}

function unknown(noun: Noun, { name }: Named): Refused {
  return refused(`unknown-${noun}`, `there is no ${noun} ${name}: see flotilla ${noun} list`);
}

/**
 * Returns the policy with further users and roles. Existing users and roles take precedence over new ones of the
 * same name.
 */
function withAdded(
  policy: AuthPolicy,
  users: readonly UserFields[],
  roles: readonly RoleRecord[],
): AuthPolicy {
  const { enabled, lastUserId } = policy;
  const newUsers = absentFrom(policy.users, users).map((user, at) => ({
    ...withLists(user, userLists, (list) => user[list]),
    id: lastUserId + 1 + at,
  }));
  const newRoles = absentFrom(policy.roles, roles).map((role) =>
    withLists(role, roleLists, (list) => role[list]),
  );
  return {
    enabled,
    lastUserId: lastUserId + newUsers.length,
    users: [...policy.users, ...newUsers],
    roles: [...policy.roles, ...newRoles],
  };
}

function absentFrom<T extends Named>(existing: readonly Named[], records: readonly T[]): T[] {
  const byName = new Map(records.map((record) => [record.name, record]));
  for (const { name } of existing) byName.delete(name);
  return [...byName.values()];
}

/** Replaces each list of the record, and drops duplicates. */
function withLists<K extends string, T extends Lists<K>>(
  record: T,
  lists: readonly K[],
  items: (list: K) => readonly string[],
): T {
  return { ...record, ...Object.fromEntries(lists.map((list) => [list, [...new Set(items(list))]])) };
}

function edit<K extends string, T extends Lists<K>>(
  noun: Noun,
  records: readonly T[],
  lists: readonly K[],
  given: Lists<NoInfer<K>>,
  isGrant: boolean,
): readonly T[] | Refused {
  const record = records.find(({ name }) => name === given.name);
  if (record === undefined) return unknown(noun, given);
  // A mistyped revocation must not appear to succeed.
  if (!isGrant && lists.some((list) => given[list].some((item) => !record[list].includes(item)))) {
    return refused(
      'not-granted',
      `nothing was revoked, because ${noun} ${given.name} lacks one of these grants: see flotilla ${noun} list`,
    );
  }
  const edited = withLists(record, lists, (list) =>
    isGrant ? [...record[list], ...given[list]] : record[list].filter((item) => !given[list].includes(item)),
  );
  return records.map((each) => (each === record ? edited : each));
}
