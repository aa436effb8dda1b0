import {
  count,
  countUpTo,
  enumOf,
  invalidField,
  optionalOf,
  record,
  type Schema,
  type Validator,
} from '../control-fields.ts';
import { enumeration, type Layout, optional, struct, text16, u16, u53 } from '../layout.ts';
import { limits } from '../limits.ts';

const roles = ['primary', 'standby', 'demoted'] as const;

/**
 * Tells clients why shards are closed, and restricts doublings. It does not open or close any shard: the `StandbyRole` of each
 * shard does. `standby` stands for the shard roles `following`, `promoting` and `opening`, and for a drill cluster.
 */
export type ClusterRole = {
  readonly role: 'primary' | 'standby' | 'demoted';
  /** The claim of the command that set it. A lower one cannot replace it. */
  readonly claim: number;
  /** The shard count to which a standby may double, or `DRILL_SHARD_COUNT`. */
  readonly shardCount: number;
};

export const clusterRole: Layout<ClusterRole> = struct({
  role: enumeration(roles),
  claim: u53,
  shardCount: u16,
});

export const clusterRoleFields: Schema<ClusterRole> = {
  role: enumOf(roles),
  claim: count,
  shardCount: countUpTo(limits.shardCountMax),
};

/**
 * Marks a drill cluster, open or demoted, in every format that has roles (docs/internals/standby.md#drills). No standby grows to one shard. An open
 * drill cluster keeps the role `standby`, so released clients with two sites and released archivers also leave it alone.
 */
export const DRILL_SHARD_COUNT = 1;

type RoleHolder = { readonly extensions?: { readonly standby?: ClusterRole | undefined } | undefined };

/** Whether the cluster has its data from a drill. It may have been demoted since. */
export function hasDrillData(config: RoleHolder | undefined): boolean {
  const recorded = config?.extensions?.standby;
  return recorded?.shardCount === DRILL_SHARD_COUNT && recorded.role !== 'primary';
}

/** A `drill` cluster serves only the clients that list no other cluster. */
export type SiteRole = ClusterRole['role'] | 'drill';

/** Returns undefined if the cluster was never a standby or demoted. */
export function siteRoleOf(config: RoleHolder | undefined): SiteRole | undefined {
  const role = config?.extensions?.standby?.role;
  return role === 'standby' && hasDrillData(config) ? 'drill' : role;
}

const causes = ['switch', 'replaced', 'forced'] as const;
const CLUSTER_ID_BYTES_MAX = 128;

/** Why a cluster is demoted. Only the status reads it. */
export type Demotion = {
  readonly cause: 'switch' | 'replaced' | 'forced';
  /** The cluster that has replaced it. */
  readonly successorId: string | undefined;
};

export const demotion: Layout<Demotion> = struct({
  cause: enumeration(causes),
  successorId: optional(text16(CLUSTER_ID_BYTES_MAX)),
});

export const demotionField: Validator<Demotion> = record({
  cause: enumOf(causes),
  successorId: optionalOf((value, where) => {
    if (typeof value === 'string' && value.length <= CLUSTER_ID_BYTES_MAX && /^[!-~]+$/.test(value))
      return value;
    throw invalidField(where, 'a cluster ID');
  }),
});

export type ClosedRole = Exclude<ClusterRole['role'], 'primary'>;

/**
 * A closed cluster appends one of these to its refusal of a credential, because only the primary knows the current users.
 * Clients search for the texts, so they must not change.
 */
export const closedRoleNotes: Readonly<Record<ClosedRole, string>> = {
  standby: '(this cluster is a standby)',
  demoted: '(this cluster is demoted)',
};
