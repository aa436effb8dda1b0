import type { ControlValue } from '@flotilla/ports';
import { bytes, count, enumOf, flag, listOf, optionalOf, record, resultOf, text } from '../control-fields.ts';
import {
  extensibleMessage,
  type Layout,
  list,
  struct,
  text32,
  truncated,
  u32,
  u53,
  withSentinel,
} from '../layout.ts';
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
  /** Why the next collection makes no progress, or deletes nothing. */
  readonly collectionProblem?: string | undefined;
  /** The unreferenced objects that are still kept. Absent until the controller's leader has completed a collection. */
  readonly retainedBytes?: number | undefined;
  /** The objects that records refer to and that the destination lacks. Absent until a collection has completed. */
  readonly missingObjects?: number | undefined;
};

const PROBLEM_LENGTH_MAX = 1_000;
/** The problems of many groups are shortened to this total, so that they fit a frame. */
const PROBLEMS_LENGTH_MAX = 262_144;

const groupTier: Layout<GroupTierStatus> = struct({
  gid: u53,
  localBytes: u53,
  coldBytes: u53,
  finishedRun: u53,
  shardsDone: u53,
  shardsTotal: u53,
  problem: withSentinel(text32(3 * PROBLEM_LENGTH_MAX), ''),
});
const groupList = list(groupTier, limits.groupsMax);
const groupTiers = truncated(groupList, (groups) => {
  const problems = groups.filter(({ problem }) => problem !== undefined).length;
  const lengthMax = Math.min(PROBLEM_LENGTH_MAX, PROBLEMS_LENGTH_MAX / problems);
  return groups.map((group) => ({ ...group, problem: group.problem?.slice(0, lengthMax) }));
});
export const writeGroupTiers = groupTiers.write;
export const readGroupTiers = groupList.read;

const groupLists = extensibleMessage(
  struct({ groups: groupTiers, unreachable: list(u32, limits.groupsMax) }),
);

/** The status of tiering as it is sent. The lists of groups are binary, because a control value has few elements. */
type EncodedTierStatus = Omit<TierStatus, 'groups' | 'unreachable'> & { readonly groups: Uint8Array };

export function encodeTierStatus({ groups, unreachable, ...rest }: TierStatus): EncodedTierStatus {
  return {
    ...rest,
    collectionProblem: rest.collectionProblem?.slice(0, PROBLEM_LENGTH_MAX),
    groups: groupLists.encode({ groups, unreachable }),
  };
}

export function readTierStatus(value: ControlValue): TierStatus {
  const encoded = readEncodedStatus(value);
  return { ...encoded, ...groupLists.decode(encoded.groups) };
}

const readEncodedStatus = resultOf<EncodedTierStatus>({
  destination: optionalOf(text),
  rules: listOf(tierLimits.rules, record<TierRule>({ prefix: text, afterMs: optionalOf(count) })),
  run: count,
  groups: bytes,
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
  retainedBytes: optionalOf(count),
  missingObjects: optionalOf(count),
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
  /** Lost values that are the previous values of watch events. They affect no record, and the other fields omit them. */
  readonly lostPreviousValues?: number | undefined;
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
  lostPreviousValues: optionalOf(count),
  more: flag,
  next: bytes,
});
