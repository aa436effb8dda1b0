import { formatBytes, shell } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { shardReports } from '../moves/move-plan.ts';
import type { FindingContext } from './context.ts';
import { findInRanges } from './ranges.ts';

/** An imbalance of less is not worth an irreversible change. */
const UNBALANCED_BYTES = 2 ** 30;
/** How far a shard may exceed a group's even share. */
const TOLERANCE = 1.25;
/** A shard of this size takes long to move, and needs as much free space at its target. */
const LARGE_BYTES = 8 * 2 ** 30;
/** Hashing gives large shards nearly equal sizes, so only a hash tag explains this multiple of the median. */
const TAG_RATIO = 2;

export function findInShards(context: FindingContext): void {
  const doubling = context.config.extensions?.doubling;
  if (context.config.origins !== undefined) findInRanges(context);
  else if (doubling === undefined) largeShard(context);
  else if (doubling.paused) {
    context.addProblem({
      severity: 'advice',
      what: `doubling ${doubling.id} is paused`,
      evidence: 'no shard can move and no backup can start until it has finished',
      next: 'resume it',
      command: shell`flotilla resume ${doubling.id}`,
      code: 'doubling-paused',
    });
  }
}

function largeShard({ config, reports, addProblem }: FindingContext): void {
  const count = config.shards.length;
  const sizes = [...shardReports(reports).values()].sort((left, right) => right.bytes - left.bytes);
  const [largest, median] = [sizes[0], sizes[count >> 1]];
  if (sizes.length !== count || largest === undefined || median === undefined) return;
  const share = sizes.reduce((sum, { bytes }) => sum + bytes, 0) / config.groups.length;
  const { shard, bytes } = largest;
  if (bytes < Math.min(LARGE_BYTES, Math.max(UNBALANCED_BYTES, TOLERANCE * share))) return;
  const finding = {
    severity: 'advice',
    what: `shard ${shard} is too large to balance`,
    evidence: `it has ${formatBytes(bytes)}; the median shard has ${formatBytes(median.bytes)}, and an even share for a group is ${formatBytes(share)}`,
  } as const;
  if (bytes > TAG_RATIO * median.bytes) {
    const next = 'most of it probably has one hash tag, which a doubling cannot divide: use more tags';
    addProblem({ ...finding, next, command: '' });
  } else if (2 * count <= limits.shardCountMax) {
    const command = shell`flotilla shards double --from ${count} --plan`;
    addProblem({ ...finding, next: 'double the shard count', command });
  }
}
