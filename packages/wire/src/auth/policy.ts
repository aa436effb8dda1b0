import { DecodeError, isCount, isStoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { count, fields, flag, invalidField, list } from '../control-fields.ts';
import { limits } from '../limits.ts';

/** Users and roles, since format 2. Configs and backups hold them as JSON, all of which is ASCII. */

/** Constants of the entry format. */
export const authLimits = {
  policyBytes: 524_288,
  /** The most items in each list of a user or a role. */
  listItems: 256,
} as const;

export const ADMIN_ROLE = 'admin';
export const MONITOR_ROLE = 'monitor';

export type RoleRecord = {
  readonly name: string;
  /** Key prefixes in hexadecimal. */
  readonly read: readonly string[];
  readonly write: readonly string[];
};

export type UserFields = {
  readonly name: string;
  readonly roles: readonly string[];
  /** Names in client certificates. */
  readonly certificates: readonly string[];
  /** SHA-256 hashes in hexadecimal. */
  readonly tokens: readonly string[];
};

/** The rates that each store allows a user. 0 means no limit. */
export type UserLimits = {
  readonly operationsPerSecond: number;
  readonly bytesPerSecond: number;
};

export type UserRecord = UserFields & {
  /** Marks the user's sessions. It is never reused. */
  readonly id: number;
  /** Since format 4. */
  readonly limits?: UserLimits | undefined;
};

/** The users, roles and credentials that a policy once had, oldest first. */
export type Revocations = {
  /** False if the policy had users before format 6, or if old items were dropped. */
  readonly isComplete: boolean;
  readonly items: readonly string[];
};

export type AuthPolicy = {
  readonly enabled: boolean;
  readonly lastUserId: number;
  readonly users: readonly UserRecord[];
  readonly roles: readonly RoleRecord[];
  /** Since format 6. */
  readonly revocations?: Revocations | undefined;
};

const EMPTY_POLICY: AuthPolicy = { enabled: false, lastUserId: 0, users: [], roles: [] };
const USER_ID_MAX = 0xffff_ffff;

export function readAuthName(value: ControlValue, where: string): string {
  if (typeof value === 'string' && isStoreId(value)) return value;
  throw invalidField(
    where,
    'a name of 1 to 64 characters a-z A-Z 0-9 . _ - that starts with a letter or digit',
  );
}

function prefix(value: ControlValue, where: string): string {
  if (typeof value === 'string' && value.length <= 2 * limits.keyBytes && /^([0-9a-f]{2})*$/.test(value))
    return value;
  throw invalidField(where, `a key prefix of at most ${limits.keyBytes} bytes`);
}

function tokenHash(value: ControlValue, where: string): string {
  if (typeof value === 'string' && /^[0-9a-f]{64}$/.test(value)) return value;
  throw invalidField(where, 'a SHA-256 hash');
}

export function readRoleRecord(value: ControlValue, where: string): RoleRecord {
  const role = fields(value, where);
  return {
    name: readAuthName(role.name, `${where}.name`),
    read: list(role.read, `${where}.read`, authLimits.listItems, prefix),
    write: list(role.write, `${where}.write`, authLimits.listItems, prefix),
  };
}

export function readUserFields(value: ControlValue, where: string): UserFields {
  const user = fields(value, where);
  return {
    name: readAuthName(user.name, `${where}.name`),
    roles: list(user.roles, `${where}.roles`, authLimits.listItems, readAuthName),
    certificates: list(user.certificates, `${where}.certificates`, authLimits.listItems, readAuthName),
    tokens: list(user.tokens, `${where}.tokens`, authLimits.listItems, tokenHash),
  };
}

/** Never throws, because older formats accept any value in this field. */
function limitsOf(value: ControlValue): Pick<UserRecord, 'limits'> {
  const { operationsPerSecond = -1, bytesPerSecond = -1 } = (value ?? {}) as Partial<UserLimits>;
  return isCount(operationsPerSecond) && isCount(bytesPerSecond)
    ? { limits: { operationsPerSecond, bytesPerSecond } }
    : {};
}

/** Never throws, for the same reason. */
function readRevocations(value: ControlValue): Pick<AuthPolicy, 'revocations'> {
  const { isComplete, items } = (value ?? {}) as Partial<Revocations>;
  const isItem = (item: unknown): boolean => typeof item === 'string' && /^[a-z]+ [\w.-]+$/.test(item);
  return typeof isComplete === 'boolean' && Array.isArray(items) && items.every(isItem)
    ? { revocations: { isComplete, items } }
    : {};
}

function userRecord(value: ControlValue, where: string): UserRecord {
  const user = fields(value, where);
  return {
    ...readUserFields(value, where),
    id: count(user.id, `${where}.id`, USER_ID_MAX),
    ...limitsOf(user.limits),
  };
}

/** Encodes the users and roles as JSON. The encoding is canonical: it has these fields, in this order. */
export function encodeAuthPolicy(policy: AuthPolicy): string {
  const names = [
    'enabled',
    'lastUserId',
    'users',
    'id',
    'name',
    'roles',
    'certificates',
    'tokens',
    'read',
    'write',
    'limits',
    'operationsPerSecond',
    'bytesPerSecond',
    'revocations',
    'isComplete',
    'items',
  ];
  return JSON.stringify(policy, names);
}

/**
 * Decodes the users and roles. Undefined stands for a cluster that has never had users or roles. Throws
 * `DecodeError`.
 */
export function decodeAuthPolicy(encoded: string | undefined): AuthPolicy {
  if (encoded === undefined) return EMPTY_POLICY;
  let value: ControlValue;
  try {
    value = JSON.parse(encoded);
  } catch {
    // The parser's message would quote token hashes.
    throw new DecodeError('the users and roles are not JSON');
  }
  const policy = fields(value, 'policy');
  return {
    enabled: flag(policy.enabled, 'enabled'),
    lastUserId: count(policy.lastUserId, 'lastUserId', USER_ID_MAX),
    users: list(policy.users, 'users', authLimits.policyBytes, userRecord),
    roles: list(policy.roles, 'roles', authLimits.policyBytes, readRoleRecord),
    ...readRevocations(policy.revocations),
  };
}
