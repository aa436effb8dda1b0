import {
  ADMIN_ROLE,
  type AuthPolicy,
  authLimits,
  encodeAuthPolicy,
  MONITOR_ROLE,
  type UserRecord,
} from './policy.ts';
import { credentialsOf, revocationsOf, revokedBy, withRevocations } from './revocations.ts';

/** Decides the users and roles of a standby after its promotion, for its status, the plan and the promotion (docs/internals/standby.md#users-and-roles). */

export interface PromotionRefusal {
  readonly reason: 'unsecured' | 'caller-not-admin' | 'last-admin' | 'limit-reached';
  readonly message: string;
}

/** A credential of a user of the standby. */
export interface OwnCredential {
  readonly credential: string;
  readonly user: UserRecord;
  /** The user of the primary who has it. */
  readonly holder: UserRecord | undefined;
  /**
   * - `shared`, `moved`: the primary has it, under the same or another name.
   * - `excluded`: the primary has revoked it or removed its user, or it would gain the admin role.
   * - `own`: the primary never had it.
   * - `unverified`: the primary may have revoked it without a record.
   */
  readonly kind: 'shared' | 'moved' | 'excluded' | 'own' | 'unverified';
  /** Whether it has admin rights at every step of a promotion that it runs. */
  readonly mayPromote: boolean;
}

export interface PromotedPolicy {
  readonly policy: AuthPolicy;
  /** The credentials that stay with their user, and the others. */
  readonly kept: readonly OwnCredential[];
  readonly dropped: readonly OwnCredential[];
}

interface Request {
  /** The credentials that the command may be using. Empty if it is no user, as with a store's certificate. */
  readonly caller: readonly string[];
  /** The operator confirms that the primary's record lacks nothing that the standby has. */
  readonly keepUsers: boolean;
}

export const UNSECURED: PromotionRefusal = {
  reason: 'unsecured',
  message:
    'the primary has access control, but this cluster has none: add an admin and run `flotilla auth enable`, or use --skip-auth',
};
const ADD_ADMIN = 'add an admin with a new name: `flotilla user add NAME --role admin --new-token FILE`';

/** Returns what would refuse a promotion even if the most suitable admin ran it. */
export function promotionRefusal(own: AuthPolicy, primary: AuthPolicy): PromotionRefusal | undefined {
  const admin = classify(own, primary).find(({ mayPromote }) => mayPromote);
  const result = promotedPolicy(own, primary, { caller: admin ? [admin.credential] : [], keepUsers: false });
  return 'reason' in result ? result : undefined;
}

export function promotedPolicy(
  own: AuthPolicy,
  primary: AuthPolicy,
  { caller, keepUsers }: Request,
): PromotedPolicy | PromotionRefusal {
  if (primary.enabled && !own.enabled) return UNSECURED;
  const credentials = classify(own, primary);
  const admins = credentials.filter(({ mayPromote }) => mayPromote);
  if (own.enabled && admins.length === 0)
    return {
      reason: 'last-admin',
      message: `the primary has revoked the credentials or the admin role of every admin of this standby. On the standby, ${ADD_ADMIN}`,
    };
  const denied = credentials.find(({ credential, mayPromote }) => caller.includes(credential) && !mayPromote);
  if (denied !== undefined)
    return {
      reason: 'caller-not-admin',
      message: `the primary has revoked this credential or the admin role of user ${denied.user.name}. Promote with another admin's credential, or ${ADD_ADMIN}`,
    };
  const stays = ({ credential, kind }: OwnCredential): boolean =>
    kind === 'shared' ||
    kind === 'own' ||
    (kind === 'unverified' && keepUsers) ||
    caller.includes(credential);
  const kept = new Set(credentials.filter(stays));
  if (own.enabled && !admins.some(stays)) {
    // The controller requires an admin after every step, and no single step gives a credential to another user.
    const admin = admins.find(({ kind }) => kind === 'moved');
    if (admin === undefined)
      return {
        reason: 'last-admin',
        message:
          "no admin of this standby would remain, because the primary has no complete record of its revocations: promote with an admin's own credential, or add --keep-users",
      };
    kept.add(admin);
  }
  const policy = combine(own, primary, [...kept], keepUsers || revocationsOf(primary).isComplete);
  return (
    sizeRefusal(policy) ?? { policy, kept: [...kept], dropped: credentials.filter((each) => !kept.has(each)) }
  );
}

function classify(own: AuthPolicy, primary: AuthPolicy): OwnCredential[] {
  const isRevoked = revokedBy(primary);
  const primaryUsers = byName(primary.users);
  const holders = new Map(primary.users.flatMap((user) => credentialsOf(user).map((each) => [each, user])));
  const isAdmin = ({ roles }: UserRecord): boolean => !own.enabled || roles.includes(ADMIN_ROLE);
  return own.users.flatMap((user) => {
    const replacement = primaryUsers.get(user.name) ?? user;
    const isExcluded = isRevoked(`user ${user.name}`) || (isAdmin(replacement) && !isAdmin(user));
    return credentialsOf(user).map((credential) => {
      const holder = holders.get(credential);
      let kind: OwnCredential['kind'] = revocationsOf(primary).isComplete ? 'own' : 'unverified';
      if (holder !== undefined) kind = holder.name === user.name ? 'shared' : 'moved';
      else if (isExcluded || isRevoked(credential)) kind = 'excluded';
      const mayPromote = kind !== 'excluded' && [user, replacement, holder ?? user].every(isAdmin);
      return { credential, user, holder, kind, mayPromote };
    });
  });
}

/** Users keep the IDs that they have on the standby, and new ones get those that an import assigns. */
function combine(
  own: AuthPolicy,
  primary: AuthPolicy,
  kept: readonly OwnCredential[],
  keepsRoles: boolean,
): AuthPolicy {
  const isRevoked = revokedBy(primary);
  const ownRoles = own.roles.filter(({ name }) => keepsRoles && !isRevoked(`role ${name}`));
  const roles = byName([...ownRoles, ...primary.roles]);
  const ownUsers = byName(own.users);
  const staying = new Set(kept.map(({ credential }) => credential));
  let { lastUserId } = own;
  const users = [...byName([...kept.map(({ user }) => user), ...primary.users]).values()].map((user) => {
    const before = ownUsers.get(user.name);
    const listOf = (kind: 'certificate' | 'token'): string[] => [
      ...(before?.[`${kind}s`] ?? []).filter((id) => staying.has(`${kind} ${id}`)),
      ...(user === before ? [] : user[`${kind}s`]).filter((id) => !staying.has(`${kind} ${id}`)),
    ];
    return {
      ...user,
      id: before?.id ?? ++lastUserId,
      roles: user.roles.filter((name) => name === ADMIN_ROLE || name === MONITOR_ROLE || roles.has(name)),
      certificates: listOf('certificate'),
      tokens: listOf('token'),
    };
  });
  return withRevocations({ enabled: own.enabled, lastUserId, users, roles: [...roles.values()] }, primary);
}

function sizeRefusal(policy: AuthPolicy): PromotionRefusal | undefined {
  const { policyBytes, listItems } = authLimits;
  // The import sends the policy in this form.
  if (encodeAuthPolicy({ ...policy, enabled: false, revocations: undefined }).length > policyBytes)
    return {
      reason: 'limit-reached',
      message: `the users and roles of both clusters would exceed ${policyBytes} bytes: remove unused ones from either`,
    };
  const large = policy.users.find(
    ({ certificates, tokens }) => Math.max(certificates.length, tokens.length) > listItems,
  );
  return (
    large && {
      reason: 'limit-reached',
      message: `user ${large.name} would have more than ${listItems} tokens or certificates: revoke some in either cluster`,
    }
  );
}

/** The last record of each name wins. */
export function byName<T extends { readonly name: string }>(records: readonly T[]): Map<string, T> {
  return new Map(records.map((record) => [record.name, record]));
}
