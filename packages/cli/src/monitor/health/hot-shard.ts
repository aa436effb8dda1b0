import { formatCount } from '@flotilla/base';
import type { ClusterStatus, KeySample, StatusProblem } from '@flotilla/client';
import { limits } from '@flotilla/wire';
import { printable } from '../../framework/text/bytes.ts';

/** Operations per second. Less is no burden for a leader, however uneven. */
export const HOT_OPERATIONS = 1_000;
/** How far a shard or a store may exceed an even share. */
export const TOLERANCE = 1.25;
const SAMPLE_SIZE_MIN = 50;

type Remedy = Pick<StatusProblem, 'next' | 'command'>;

/**
 * Finds a shard whose load no assignment to groups can balance. The advice is not part of the status, because it names
 * keys, which a monitoring user may not see.
 */
export async function hotShardAdvice(
  { hottest, groups, shardCount, splitShards, layout, split, unsplit = [] }: ClusterStatus,
  sampleKeys: (shard: number) => Promise<KeySample>,
): Promise<readonly StatusProblem[]> {
  const [hot] = hottest;
  const dataGroups = groups.filter(({ gid }) => gid !== 0);
  const total = dataGroups.reduce((sum, { operations }) => sum + operations, 0);
  // With one group, the question is whether a second one could take half.
  const share = total / Math.max(2, dataGroups.length);
  // A cluster with key ranges starts with one shard, which is no problem until the status says so.
  if (layout === 'range' && shardCount === 1 && unsplit.length === 0) return [];
  if (splitShards !== undefined || hot === undefined) return [];
  if (hot.operations < Math.max(HOT_OPERATIONS, TOLERANCE * share)) return [];
  // The status explains why a range does not split, but does not name a hot key.
  const isExplained = unsplit.some(({ shard, reason }) => shard === hot.shard && reason !== 'hot-key');
  if (split?.shard === hot.shard || isExplained) return [];
  const remedy = await sampleKeys(hot.shard).then(
    (sample) => remedyFor(sample, shardCount, layout),
    (error: Error): Remedy => ({ next: `its keys could not be sampled: ${error.message}`, command: '' }),
  );
  const details = `it serves ${formatCount(hot.operations)} of the cluster's ${formatCount(total)} operations per second`;
  return [
    { severity: 'advice', what: `shard ${hot.shard} is too hot to balance`, evidence: details, ...remedy },
  ];
}

function remedyFor(
  { size, key, keyCount, tag, tagCount }: KeySample,
  shardCount: number,
  layout: ClusterStatus['layout'],
): Remedy {
  const indivisible = (name: string, count: number, advice: string): Remedy => ({
    next: `${name} has ${count} of ${size} sampled requests, and a ${layout === 'range' ? 'split' : 'doubling'} cannot divide it: ${advice}`,
    command: '',
  });
  if (size < SAMPLE_SIZE_MIN)
    return { next: 'too few requests were sampled to find the cause; try again', command: 'flotilla doctor' };
  if (2 * keyCount > size)
    return indivisible(`the key ${printable(key)}`, keyCount, 'use several keys, or follower reads');
  if (2 * tagCount > size) return indivisible(`the hash tag {${printable(tag)}}`, tagCount, 'use more tags');
  if (layout === 'range' && shardCount < limits.shardCountMax)
    return {
      next: 'it splits automatically only when its store is saturated and another group has room; you can split it now, or spread its prefix if the keys ascend',
      command: 'flotilla help shards',
    };
  if (2 * shardCount > limits.shardCountMax)
    return {
      next: 'the shard count is at its limit: give the shard a group of its own',
      command: 'flotilla help move',
    };
  return {
    next: 'no key or hash tag has most of its requests: double the shard count, then rebalance',
    command: `flotilla shards double --from ${shardCount} --plan`,
  };
}
