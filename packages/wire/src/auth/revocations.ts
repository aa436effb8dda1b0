import {
  type AuthPolicy,
  authLimits,
  encodeAuthPolicy,
  type Revocations,
  type UserFields,
} from './policy.ts';

/** The record of the users, roles and credentials that a cluster once had (docs/internals/standby.md#users-and-roles). Apply depends on this file. */

const ITEMS_MAX = 4_096;
/** A token is recorded by the first 64 bits of its hash. */
const TOKEN_ITEM_LENGTH = 'token '.length + 16;

export function credentialsOf({ certificates, tokens }: UserFields): string[] {
  return [...certificates.map((name) => `certificate ${name}`), ...tokens.map((hash) => `token ${hash}`)];
}

/** Only a policy that has never had a user is known to have revoked no credential. */
export function revocationsOf({ revocations, lastUserId }: AuthPolicy): Revocations {
  return revocations ?? { isComplete: lastUserId === 0, items: [] };
}

/** Returns a test for a credential, `user NAME` or `role NAME`. */
export function revokedBy(policy: AuthPolicy): (item: string) => boolean {
  const items = new Set(revocationsOf(policy).items);
  return (item) => items.has(shortened(item));
}

/**
 * Records everything that the sources of a policy have or had, and that it lacks. The oldest items are dropped at either limit,
 * so the record never causes the refusal of a change.
 */
export function withRevocations(policy: AuthPolicy, ...sources: readonly AuthPolicy[]): AuthPolicy {
  const records = sources.map(revocationsOf);
  const current = new Set(itemsOf(policy));
  const known = new Set([...records.flatMap(({ items }) => items), ...sources.flatMap(itemsOf)]);
  const all = [...known.difference(current)];
  let room =
    authLimits.policyBytes -
    encodeAuthPolicy({ ...policy, revocations: { isComplete: false, items: [] } }).length;
  if (room < 0) return { ...policy, revocations: undefined };
  const lastDropped = all.findLastIndex((item, at) => {
    room -= `"${item}",`.length;
    return room < 0 || all.length - at > ITEMS_MAX;
  });
  const items = all.slice(lastDropped + 1);
  const isComplete = lastDropped < 0 && records.every((record) => record.isComplete);
  const isImplied = items.length === 0 && isComplete === (policy.lastUserId === 0);
  return { ...policy, revocations: isImplied ? undefined : { isComplete, items } };
}

function itemsOf({ users, roles }: AuthPolicy): string[] {
  return [
    ...users.flatMap((user) => [`user ${user.name}`, ...credentialsOf(user).map(shortened)]),
    ...roles.map(({ name }) => `role ${name}`),
  ];
}

function shortened(item: string): string {
  return item.startsWith('token ') ? item.slice(0, TOKEN_ITEM_LENGTH) : item;
}
