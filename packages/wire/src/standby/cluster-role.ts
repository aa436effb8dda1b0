import { count, countUpTo, enumOf, type Schema } from '../control-fields.ts';
import { enumeration, type Layout, struct, u16, u53 } from '../layout.ts';
import { limits } from '../limits.ts';

const roles = ['primary', 'standby', 'demoted'] as const;

/**
 * Tells clients why shards are closed, and restricts doublings. It does not open or close any shard: the `StandbyRole` of each
 * shard does. `standby` stands for the shard roles `following`, `promoting` and `opening`.
 */
export type ClusterRole = {
  readonly role: 'primary' | 'standby' | 'demoted';
  /** The claim of the command that set it. A lower one cannot replace it. */
  readonly claim: number;
  /** The shard count to which a standby may double. */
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

export type ClosedRole = Exclude<ClusterRole['role'], 'primary'>;

/**
 * A closed cluster appends one of these to its refusal of a credential, because only the primary knows the current users.
 * Clients search for the texts, so they must not change.
 */
export const closedRoleNotes: Readonly<Record<ClosedRole, string>> = {
  standby: '(this cluster is a standby)',
  demoted: '(this cluster is demoted)',
};
