import { formatBytes, formatCount, formatList } from '@flotilla/base';
import { limits, type StatusProblem } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { HEAT_SHARDS_MAX, splitBytesOf, type UnsplitReason, unsplitReasons } from '../../splits/policy.ts';
import { shardReports } from '../moves/move-plan.ts';
import { unsplitShards } from '../status/unsplit.ts';
import type { FindingContext } from './context.ts';

const MANY_SHARDS = 3_072;
const MANY_EMPTY_SHARDS = 64;
/** A smaller shard still moves quickly. */
const LARGE_BYTES = 2 ** 30;
const SPREAD = 'flotilla shards spread PREFIX --shards 16';

/** These name no key, because a monitoring user may not see keys. */
const unsplitFindings: Readonly<Record<UnsplitReason, StatusProblem>> = {
  'disk-space': {
    severity: 'warning',
    what: 'cannot split for lack of disk space',
    evidence: 'a split needs space for a second copy of its shard on each store of the group',
    next: 'add disk space, delete unneeded data, or move shards to groups on other stores',
    command: 'flotilla top',
  },
  indivisible: {
    severity: 'advice',
    what: 'cannot be divided by size',
    evidence:
      'most of the data is in one record, under one hash tag, or under keys whose first 256 bytes are equal',
    next: 'use more tags, or keys that differ earlier',
    command: 'flotilla shards',
  },
  'hot-key': {
    severity: 'advice',
    what: 'cannot be divided by load',
    evidence: 'one key or hash tag has most of the requests, and the leader is saturated',
    next: 'use several keys or tags, or follower reads',
    command: 'flotilla shards',
  },
  'ascending-keys': {
    severity: 'advice',
    what: 'cannot be divided by load, because the keys ascend or descend',
    evidence: 'the leader is saturated, and after a split one half would get nearly all requests',
    next: 'unless this is a one-time import, hash the prefix of these keys over several shards',
    command: SPREAD,
  },
  'shard-limit': {
    severity: 'advice',
    what: 'cannot split automatically, because the cluster has too many shards',
    evidence: `splits for load end at ${formatCount(HEAT_SHARDS_MAX)} shards, and all splits at ${formatCount(limits.shardCountMax)}`,
    next: 'split a hot shard by hand while that is possible, or give it a group of its own',
    command: 'flotilla help shards',
  },
};

/** The findings about the shards of a cluster with key ranges. */
export function findInRanges(context: FindingContext): void {
  const unsplit = unsplitShards(context.reports);
  for (const reason of unsplitReasons) {
    const shards = unsplit.filter((each) => each.reason === reason).map(({ shard }) => shard);
    const finding = unsplitFindings[reason];
    if (shards.length > 0)
      context.addProblem({ ...finding, what: `${formatShards(shards)} ${finding.what}` });
  }
  manyShards(context);
  emptyShards(context);
  splitsOff(context);
}

function manyShards({ config: { shards }, addProblem }: FindingContext): void {
  if (shards.length < MANY_SHARDS) return;
  addProblem({
    severity: 'warning',
    what: `the cluster has ${formatCount(shards.length)} of at most ${formatCount(limits.shardCountMax)} shards`,
    evidence: 'ranges do not merge; at the limit, writes continue and shards grow',
    next: 'to start again with fewer shards, dump the data and load it into a new cluster',
    command: 'flotilla help dump',
  });
}

function emptyShards({ config, reports, addProblem }: FindingContext): void {
  const served = shardReports(reports);
  const map = shardMapOf(config);
  const ranges = map.covering();
  const empty = ranges.filter(
    ({ shard }) => served.get(shard)?.bytes === 0 && map.extent(shard).modulus === 1,
  );
  // A cluster without any data has been split for an import.
  const hasData = [...served.values()].some(({ bytes }) => bytes > 0);
  if (!hasData || empty.length < Math.max(MANY_EMPTY_SHARDS, ranges.length / 2)) return;
  addProblem({
    severity: 'advice',
    what: `${formatCount(empty.length)} of ${formatCount(config.shards.length)} shards are empty`,
    evidence: 'ranges do not merge, so ascending keys that expire or are deleted leave empty shards',
    next: 'to prevent more of them, hash the prefix of such keys over a fixed number of shards',
    command: SPREAD,
  });
}

function splitsOff({ config, reports, addProblem }: FindingContext): void {
  if (config.policy.autoSplit === true || config.shards.length >= limits.shardCountMax) return;
  const bytesMax = Math.max(LARGE_BYTES, splitBytesOf(config));
  const large = [...shardReports(reports).values()].filter(({ bytes }) => bytes > bytesMax);
  if (large.length === 0) return;
  addProblem({
    severity: 'advice',
    what: `${formatShards(large.map(({ shard }) => shard))} should split, but automatic splits are off`,
    evidence: `a shard of more than ${formatBytes(bytesMax)} takes long to move`,
    next: 'turn them on',
    command: 'flotilla policy --split on',
  });
}

function formatShards(shards: readonly number[]): string {
  return `${shards.length === 1 ? 'shard' : 'shards'} ${formatList(shards)}`;
}
