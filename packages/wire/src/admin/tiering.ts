import type { ControlValue } from '@flotilla/ports';
import {
  bytes,
  count,
  enumOf,
  flag,
  groupId,
  listOf,
  optionalOf,
  record,
  resultOf,
  text,
} from '../control-fields.ts';
import { limits } from '../limits.ts';
import { type CollectionRecord, type TierRule, tierLimits } from '../tiering/tiering.ts';

/** A group as its leader sees it. Sizes are those of one replica. */
export type GroupTierStatus = {
  readonly gid: number;
  /** Keys, and the values on disk. */
  readonly localBytes: number;
  /** The values in the object store. */
  readonly coldBytes: number;
  /** The last `run` for which a pass has covered all its shards; 0 if there was none. */
  readonly finishedRun: number;
  /** The shards that the open pass has finished, and all that it covers. Both are 0 between passes. */
  readonly shardsDone: number;
  readonly shardsTotal: number;
  /** Why the pass makes no progress. */
  readonly problem: string | undefined;
};

export type TierStatus = {
  /** Undefined until tiering is initialized. */
  readonly destination: string | undefined;
  readonly rules: readonly TierRule[];
  /** The number of the config that last asked for a pass. A group has finished it once its `finishedRun` is as high. */
  readonly run: number;
  readonly groups: readonly GroupTierStatus[];
  /** The groups whose leaders did not answer. */
  readonly unreachable: readonly number[];
  readonly collection: CollectionRecord | undefined;
  /** Why the next collection makes no progress. */
  readonly collectionProblem?: string | undefined;
};

export const readTierStatus: (value: ControlValue) => TierStatus = resultOf<TierStatus>({
  destination: optionalOf(text),
  rules: listOf(tierLimits.rules, record<TierRule>({ prefix: text, afterMs: optionalOf(count) })),
  run: count,
  groups: listOf(
    limits.groupsMax,
    record<GroupTierStatus>({
      gid: groupId,
      localBytes: count,
      coldBytes: count,
      finishedRun: count,
      shardsDone: count,
      shardsTotal: count,
      problem: optionalOf(text),
    }),
  ),
  unreachable: listOf(limits.groupsMax, groupId),
  collection: optionalOf(
    record<CollectionRecord>({
      run: count,
      timeMs: count,
      objects: count,
      objectBytes: count,
      unreferencedBytes: count,
    }),
  ),
  collectionProblem: optionalOf(text),
});

const coldProblemKinds = ['missing', 'corrupt'] as const;

type ColdProblem = {
  readonly key: Uint8Array;
  /** The object's name under the destination. */
  readonly object: string;
  readonly kind: (typeof coldProblemKinds)[number];
};

/** The result of fetching and verifying the cold values in one slice of a shard. An outage is an error, not a problem. */
export type ColdCheck = {
  readonly values: number;
  readonly bytes: number;
  readonly problems: readonly ColdProblem[];
  readonly more: boolean;
  /** The cursor of the next slice, if there is one. */
  readonly next: Uint8Array;
};

export const readColdCheck: (value: ControlValue) => ColdCheck = resultOf<ColdCheck>({
  values: count,
  bytes: count,
  problems: listOf(
    tierLimits.entryValues,
    record<ColdProblem>({ key: bytes, object: text, kind: enumOf(coldProblemKinds) }),
  ),
  more: flag,
  next: bytes,
});
