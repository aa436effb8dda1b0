import { formatBytes, formatCount, formatList } from '@flotilla/base';
import type { ClusterConfig, ClusterStatus, Db, ShardInfo, StatusProblem } from '@flotilla/client';
import { poolsOf } from '@flotilla/client/internal/shares';
import { SPLIT_BYTES_DEFAULT } from '@flotilla/wire/internal/extent';
import { withoutAdvice } from '../../cluster/scale/advice.ts';
import { HOT_OPERATIONS, TOLERANCE } from './hot-shard.ts';

/** A smaller difference in size moves no hashed shard. */
const UNEVEN_BYTES = 2 ** 30;

/** A quantity that rebalancing evens out. */
interface Measure {
  readonly of: (shard: ShardInfo) => number;
  /** The most that a group may hold, given the mean of the groups. */
  readonly limit: (mean: number) => number;
  readonly text: (amount: number) => string;
}

/** Shards, and the groups among which they are balanced. */
interface PoolUsage {
  readonly gids: readonly number[];
  readonly shards: readonly ShardInfo[];
}

/** Reports the pins that keep the groups uneven. */
export async function pinAdvice(
  admin: Pick<Db['admin'], 'config' | 'shards'>,
  status: ClusterStatus,
): Promise<readonly StatusProblem[]> {
  // Open moves may be about to even out the groups.
  if (status.health !== 'healthy' || status.moves.length > 0) return [];
  const config = await admin.config().catch(withoutAdvice);
  if (!config?.shards.some(({ pinned }) => pinned)) return [];
  const listed = (await admin.shards().catch(withoutAdvice)) ?? [];
  return poolsOf(config).flatMap(({ gids, shards }) => {
    const numbers = new Set(shards);
    const pool = {
      gids,
      shards: listed.filter(({ shard, gid }) => numbers.has(shard) && gids.includes(gid)),
    };
    return gids.flatMap((gid) => unevenGroup(config, pool, gid) ?? []);
  });
}

function measuresOf({ origins, policy }: ClusterConfig): readonly Measure[] {
  const bytesMin = origins === undefined ? UNEVEN_BYTES : (policy.splitBytes ?? SPLIT_BYTES_DEFAULT);
  const count: Measure = { of: () => 1, limit: Math.ceil, text: (shards) => `${formatCount(shards)} shards` };
  return [
    // Ranges differ too much for their number to matter.
    ...(origins === undefined ? [count] : []),
    {
      of: ({ usage }) => usage?.bytes ?? 0,
      limit: (mean) => Math.max(TOLERANCE * mean, mean + bytesMin),
      text: formatBytes,
    },
    {
      of: ({ usage }) => usage?.operations ?? 0,
      limit: (mean) => Math.max(TOLERANCE * mean, HOT_OPERATIONS),
      text: (operations) => `${formatCount(operations)} operations per second`,
    },
  ];
}

/** Finds a group whose pinned shards alone exceed its share, so that moving the others cannot help. */
function unevenGroup(
  config: ClusterConfig,
  { gids, shards }: PoolUsage,
  gid: number,
): StatusProblem | undefined {
  const pinned = shards.filter((shard) => shard.gid === gid && shard.pinned);
  for (const { of, limit, text } of measuresOf(config)) {
    const [amounts, total] = [pinned.map(of), sum(shards.map(of))];
    // Some group must hold the largest shard.
    if (sum(amounts) <= Math.max(limit(total / gids.length), TOLERANCE * Math.max(0, ...amounts))) continue;
    const numbers = pinned.map(({ shard }) => shard).sort((left, right) => left - right);
    const hasAllPins = numbers.length === config.shards.filter((record) => record.pinned).length;
    const then = config.policy.auto ? '' : ', and run flotilla rebalance';
    return {
      severity: 'advice',
      what: `pinned shards keep the groups uneven: group ${gid} has shards ${formatList(numbers)}`,
      evidence: `manual moves have pinned ${text(sum(amounts))} there, of ${text(total)} in ${gids.length} groups`,
      next: `remove the pins that you do not need, one at a time or with --all${then}`,
      command: `flotilla unpin ${hasAllPins ? '--all' : pinned[amounts.indexOf(Math.max(...amounts))]?.shard}`,
    };
  }
  return undefined;
}

function sum(amounts: readonly number[]): number {
  return amounts.reduce((total, amount) => total + amount, 0);
}
