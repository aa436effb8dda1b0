import { count, countUpTo, type Schema } from '../control-fields.ts';
import { type Layout, list, message, struct, u16, u32, u53, type ValueOf } from '../layout.ts';
import { limits } from '../limits.ts';

/**
 * A merge undoes the last splits of a range cluster that a resync has emptied (docs/internals/standby.md#merging-emptied-shards). Since format 6. Since format 8, it
 * also gives a closed and empty hash cluster any other shard count, at depth 0.
 */

export type MergeRequest = {
  /** The config under which the caller found all shards empty. */
  readonly ifConfig: number;
  /** The shards with lower numbers remain, or are created. */
  readonly shardCount: number;
  /** The highest values among all shards. The remaining shards continue from them. */
  readonly revisionFloor: number;
  readonly timeFloor: number;
  readonly sessionCutoff: number;
};

export const mergeRequestFields: Schema<MergeRequest> = {
  ifConfig: count,
  shardCount: countUpTo(limits.shardCountMax),
  revisionFloor: count,
  timeFloor: count,
  sessionCutoff: count,
};

const mergeFields = {
  /** The number of the config that opened it. It becomes the fence of every shard. */
  id: u53,
  /** The epoch of the remaining shards. It exceeds all earlier epochs, so that numbers can be reused. */
  epoch: u32,
  shardCount: u16,
  revisionFloor: u53,
  timeFloor: u53,
  sessionCutoff: u53,
};

/** The body of the entry that every data group applies. */
export const mergeBody = message(struct(mergeFields));
export type Merge = ValueOf<typeof mergeBody>;

/** An open merge, with the groups that have not reported it. */
export type MergeRecord = Omit<MergeRequest, 'ifConfig'> & {
  readonly id: number;
  readonly epoch: number;
  readonly pending: readonly number[];
};
export const mergeRecord: Layout<MergeRecord> = struct({
  ...mergeFields,
  pending: list(u32, limits.groupsMax),
});
