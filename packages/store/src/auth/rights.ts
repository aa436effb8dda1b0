import { EMPTY_BYTES } from '@flotilla/base';
import type { Credential } from '@flotilla/ports';
import { ADMIN_ROLE, decodeAuthPolicy, MONITOR_ROLE, type RoleRecord, type UserRecord } from '@flotilla/wire';
import { KeySet } from './key-set.ts';

/** Each level includes those below it. A `user` can connect, and use the keys that its roles grant. */
export const Level = { none: 0, user: 1, monitor: 2, admin: 3 } as const;
export type Level = (typeof Level)[keyof typeof Level];

export interface Rights {
  readonly user: UserRecord | undefined;
  readonly level: Level;
  readonly read: KeySet;
  readonly write: KeySet;
}

const NO_KEYS = new KeySet([]);
const ALL_KEYS = new KeySet([EMPTY_BYTES]);
const NO_RIGHTS: Rights = { user: undefined, level: Level.none, read: NO_KEYS, write: NO_KEYS };
const ALL_RIGHTS: Rights = { user: undefined, level: Level.admin, read: ALL_KEYS, write: ALL_KEYS };

/** One version of the users and roles, indexed by credential. */
export class RightsTable {
  readonly isEnabled: boolean;
  readonly #roles: ReadonlyMap<string, RoleRecord>;
  readonly #users = new Map<string, UserRecord>();
  readonly #rights = new Map<UserRecord, Rights>();

  constructor(encodedPolicy: string | undefined) {
    const { enabled, users, roles } = decodeAuthPolicy(encodedPolicy);
    this.isEnabled = enabled;
    this.#roles = new Map(roles.map((role) => [role.name, role]));
    for (const user of users) {
      for (const name of user.certificates) this.#users.set(`certificate ${name}`, user);
      for (const hash of user.tokens) this.#users.set(`token ${hash}`, user);
    }
  }

  of({ kind, id, isTrusted }: Credential): Rights {
    if (kind === 'operator') return ALL_RIGHTS;
    const user = this.#users.get(`${kind} ${id}`);
    if (user === undefined) return isTrusted && !this.isEnabled ? ALL_RIGHTS : NO_RIGHTS;
    const rights = this.#rights.get(user) ?? this.#rightsOf(user);
    this.#rights.set(user, rights);
    return rights;
  }

  #rightsOf(user: UserRecord): Rights {
    if (!this.isEnabled || user.roles.includes(ADMIN_ROLE)) return { ...ALL_RIGHTS, user };
    const keys = (permission: 'read' | 'write'): KeySet => {
      const prefixes = user.roles
        .flatMap((name) => this.#roles.get(name)?.[permission] ?? [])
        .map((hex) => Uint8Array.fromHex(hex));
      return new KeySet(prefixes);
    };
    const level = user.roles.includes(MONITOR_ROLE) ? Level.monitor : Level.user;
    return { user, level, read: keys('read'), write: keys('write') };
  }
}
