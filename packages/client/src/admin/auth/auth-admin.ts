import { createHash } from 'node:crypto';
import { DecodeError } from '@flotilla/base';
import {
  type AuthChange,
  type AuthPolicy,
  type ChangeResult,
  decodeAuthPolicy,
  type RoleRecord,
  readAuthChange,
  type UserFields,
} from '@flotilla/wire';
import { adminCall } from '../../calls/admin-call.ts';
import type { ClientCore } from '../../core/index.ts';
import { InvalidArgumentError } from '../../errors.ts';
import { limitArguments, typeName } from '../../options/check.ts';
import type { CallOptions } from '../../promise-operations.ts';
import { type Bytes, bytesOf, wholeNumber } from '../../values.ts';
import { tokenId } from './credential-text.ts';

/** Key prefixes. The empty prefix covers all keys. */
export interface RoleGrants {
  readonly read?: readonly Bytes[];
  readonly write?: readonly Bytes[];
}

/** The roles and credentials to give to a user. */
export interface UserGrants {
  /** Names of roles, including the built-in `admin` and `monitor`. */
  readonly roles?: readonly string[];
  /** The `NAME` of certificates for `flotilla://CLUSTER/client/NAME`. */
  readonly certificates?: readonly string[];
  /** Long random secrets. Only their hashes are sent and stored. */
  readonly tokens?: readonly string[];
}

/** The roles and credentials to take from a user. */
export interface UserRevocations extends UserGrants {
  /** Selects tokens by the IDs that `list` reports. */
  readonly tokenIds?: readonly string[];
}

/** The rates that each store allows a user. 0 means no limit. */
export interface RateLimits {
  /** Reads and writes. Each page of a scan and each step of a transaction counts as one. */
  readonly operationsPerSecond?: number | undefined;
  /** The size of requests, and of the results of reads. */
  readonly bytesPerSecond?: number | undefined;
}

/** A user, with its roles and credentials. */
export interface UserInfo {
  readonly name: string;
  readonly roles: readonly string[];
  readonly certificates: readonly string[];
  /** The first 12 hexadecimal digits of each token's SHA-256, oldest first. */
  readonly tokenIds: readonly string[];
  /** Absent if the user has none. */
  readonly limits?: RateLimits | undefined;
}

/** A role, with the key prefixes that it may read and write. */
export interface RoleInfo {
  readonly name: string;
  readonly read: readonly Uint8Array[];
  readonly write: readonly Uint8Array[];
}

/** The result of `list`. */
export interface AuthInfo {
  readonly enabled: boolean;
  readonly users: readonly UserInfo[];
  /** The roles, without the built-in ones. */
  readonly roles: readonly RoleInfo[];
}

/** Manages users and roles. When a change resolves, its message names any store that does not enforce it yet. */
export class AuthAdmin {
  readonly #core: ClientCore;

  constructor(core: ClientCore) {
    this.#core = core;
  }

  /** Starts enforcing roles. This client must be an admin, and every store must be reachable. */
  enable(options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'enable' }, options);
  }

  /** Gives all rights to every client that can connect. Users and roles are kept. */
  disable(options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'disable' }, options);
  }

  /** Returns the users and roles, and whether they are enforced. */
  async list(options: CallOptions = {}): Promise<AuthInfo> {
    const { enabled, users, roles } = await this.#policy(options);
    const prefixOf = (hex: string): Uint8Array => Uint8Array.fromHex(hex);
    return {
      enabled,
      users: users.map(({ id: _, tokens, ...user }) => ({ ...user, tokenIds: tokens.map(tokenId) })),
      roles: roles.map(({ name, read, write }) => ({
        name,
        read: read.map(prefixOf),
        write: write.map(prefixOf),
      })),
    };
  }

  /** Creates a user with these roles and credentials. */
  async addUser(name: string, grants: UserGrants = {}, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'addUser', user: userOf(name, grants) }, options);
  }

  /** Adds roles or credentials to a user. */
  async grantUser(name: string, grants: UserGrants, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'grantUser', user: userOf(name, grants) }, options);
  }

  /** Removes roles or credentials from a user. Rejects, and revokes nothing, unless the user has all of them. */
  async revokeUser(name: string, grants: UserRevocations, options: CallOptions = {}): Promise<ChangeResult> {
    checkLists(grants, [...userLists, 'tokenIds']);
    const { tokenIds = [], ...rest } = grants;
    const user = userOf(name, rest);
    const users = tokenIds.length === 0 ? [] : (await this.#policy(options)).users;
    const hashes = tokenIds.map((id) => {
      const hash = users.find((each) => each.name === name)?.tokens.find((each) => tokenId(each) === id);
      if (hash !== undefined) return hash;
      throw new InvalidArgumentError(`user ${name} has no token with that ID: see flotilla user list`);
    });
    return this.#change(
      { action: 'revokeUser', user: { ...user, tokens: [...user.tokens, ...hashes] } },
      options,
    );
  }

  /** Sets rate limits of a user. A rate that is not given stays as it is. */
  async limitUser(name: string, limits: RateLimits, options: CallOptions = {}): Promise<ChangeResult> {
    const { operationsPerSecond, bytesPerSecond, ...rest } = { ...limits };
    if (Object.keys(rest).length > 0 || (operationsPerSecond ?? bytesPerSecond) === undefined)
      throw new InvalidArgumentError(
        'the limits must be an object with operationsPerSecond, bytesPerSecond or both',
      );
    for (const [rate, value] of Object.entries(limits)) if (value !== undefined) wholeNumber(value, rate, 0);
    const params = { requestId: this.#core.requestId(), name, operationsPerSecond, bytesPerSecond };
    return adminCall(this.#core, 'limitUser', params, options);
  }

  /** Deletes a user. */
  removeUser(name: string, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'removeUser', name }, options);
  }

  /** Creates a role with access to these prefixes. */
  async addRole(name: string, grants: RoleGrants = {}, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'addRole', role: roleOf(name, grants) }, options);
  }

  /** Adds prefixes to a role. */
  async grantRole(name: string, grants: RoleGrants, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'grantRole', role: roleOf(name, grants) }, options);
  }

  /** Removes prefixes from a role. Rejects, and revokes nothing, unless the role was granted exactly these prefixes. */
  async revokeRole(name: string, grants: RoleGrants, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'revokeRole', role: roleOf(name, grants) }, options);
  }

  /** Deletes a role. Rejects while a user has it. */
  removeRole(name: string, options: CallOptions = {}): Promise<ChangeResult> {
    return this.#change({ action: 'removeRole', name }, options);
  }

  async #policy(options: CallOptions): Promise<AuthPolicy> {
    return decodeAuthPolicy((await adminCall(this.#core, 'authPolicy', {}, options)).policy);
  }

  async #change(change: AuthChange, options: CallOptions): Promise<ChangeResult> {
    try {
      readAuthChange(change);
    } catch (cause) {
      throw cause instanceof DecodeError ? new InvalidArgumentError(cause.message, { cause }) : cause;
    }
    return adminCall(this.#core, 'changeAuth', { requestId: this.#core.requestId(), change }, options);
  }
}

const userLists = ['roles', 'certificates', 'tokens'];

/**
 * Rejects unknown or malformed lists of grants. A misspelled field would otherwise turn a revocation into a success
 * that changes nothing.
 */
function checkLists(grants: object, names: readonly string[]): void {
  const isValid =
    typeName(grants) === 'an object' &&
    Object.entries(grants).every(
      ([name, list]) => names.includes(name) && (list === undefined || Array.isArray(list)),
    );
  if (!isValid)
    throw new InvalidArgumentError(
      `the grants must be an object with only these arrays: ${names.join(', ')}`,
    );
}

function userOf(name: string, grants: UserGrants): UserFields {
  checkLists(grants, userLists);
  const { roles = [], certificates = [], tokens = [] } = grants;
  return { name, roles, certificates, tokens: tokens.map(hashOf) };
}

function roleOf(name: string, grants: RoleGrants): RoleRecord {
  checkLists(grants, ['read', 'write']);
  const { read = [], write = [] } = grants;
  const hexOf = (prefix: Bytes): string => bytesOf(prefix, 'a prefix').toHex();
  return { name, read: read.map(hexOf), write: write.map(hexOf) };
}

/** Ignores surrounding whitespace, as `connect` does. */
function hashOf(token: string): string {
  if (typeof token !== 'string' || !/^[\x21-\x7e]{16,1024}$/.test(token.trim()))
    throw new InvalidArgumentError(
      'a token must have 16 to 1,024 printable ASCII characters, without spaces',
    );
  return createHash('sha256').update(token.trim()).digest('hex');
}

limitArguments(AuthAdmin.prototype, {
  async: {
    enable: 1,
    disable: 1,
    list: 1,
    addUser: 3,
    grantUser: 3,
    revokeUser: 3,
    limitUser: 3,
    removeUser: 2,
    addRole: 3,
    grantRole: 3,
    revokeRole: 3,
    removeRole: 2,
  },
  sync: {},
});
