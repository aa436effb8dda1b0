import { bytes, count, type Schema, textUpTo } from '../control-fields.ts';
import { shardOrigins } from '../data/shard-map.ts';
import {
  checked,
  type Layout,
  list,
  message,
  struct,
  text32,
  u16,
  u32,
  u53,
  type ValueOf,
} from '../layout.ts';
import { limits, restoreLimits } from '../limits.ts';

/** Gives the closed and empty target of a restore all ranges of its backup (docs/internals/backups.md#creating-the-ranges-of-a-target). Since format 6. */

export type RangeCreationRequest = {
  /** The config under which the caller closed all shards. */
  readonly ifConfig: number;
  readonly backupId: string;
  /** An encoded `newRanges`, which would exceed the element limit of control values. */
  readonly ranges: Uint8Array;
};

export const rangeCreationFields: Schema<RangeCreationRequest> = {
  ifConfig: count,
  backupId: textUpTo(restoreLimits.backupIdBytes),
  ranges: bytes,
};

/** The origins and the groups of the shards that the cluster lacks, in ascending order. */
export const newRanges = message(
  checked(
    struct({ origins: shardOrigins, owners: list(u32, limits.shardCountMax - 1, u16) }),
    ({ origins, owners }) =>
      origins.length !== owners.length && 'each new shard needs one origin and one group',
  ),
);

const creationFields = {
  /** The number of the config that has the new shards. It becomes the fence of every shard. */
  id: u53,
  /** The epoch of every shard. It exceeds all earlier epochs. */
  epoch: u32,
  backupId: text32(restoreLimits.backupIdBytes),
  /** The shards with lower numbers existed before. */
  formerCount: u16,
};

/** The body of the entry that a group applies: the whole map, and the numbers of the group's shards. */
export const creationBody = message(
  struct({ ...creationFields, origins: shardOrigins, shards: list(u16, limits.shardCountMax, u16) }),
);
export type RangeCreation = ValueOf<typeof creationBody>;

/** An open creation, with the groups that have not reported it. */
export interface RangeCreationRecord {
  readonly id: number;
  readonly epoch: number;
  readonly backupId: string;
  readonly formerCount: number;
  readonly pending: readonly number[];
}
export const creationRecord: Layout<RangeCreationRecord> = struct({
  ...creationFields,
  pending: list(u32, limits.groupsMax),
});
