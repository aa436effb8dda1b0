import type { StoreId } from '@flotilla/base';
import type { ClusterConfig, ClusterOverview, MoveProgress, StatusPage } from '@flotilla/wire';
import { shardList } from '@flotilla/wire/internal/shard-list';
import { publishedShard, shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { StoreReport } from './report.ts';

interface OverviewInputs {
  readonly config: ClusterConfig;
  readonly reports: ReadonlyMap<StoreId, StoreReport>;
  readonly status: Omit<StatusPage, 'next'>;
  readonly moves: readonly MoveProgress[];
}

/**
 * Sets a shard's value in a column. Until it is published, a new shard is added to the one that it split from, which
 * is reported first.
 */
function put(config: ClusterConfig, column: (number | null)[], shard: number, value: number): void {
  const parent = publishedShard(config, shard);
  column[parent] = value + (shard === parent ? 0 : (column[parent] ?? 0));
}

/** Extends the status with each store's counters, and each shard's size and load as reported by its leader. */
export function makeOverview({ config, reports, status, moves }: OverviewInputs): ClusterOverview {
  const owners = config.shards.map(({ owner }) => owner);
  const operations = owners.map(() => 0);
  const bytes = owners.map(() => 0);
  const keys = owners.map((owner): number | null => (owner === 0 ? 0 : null));
  const leaders = new Map(status.groups.map(({ gid, leader }) => [gid, leader]));
  for (const [gid, leader] of leaders) {
    const replica = reports.get(leader)?.replicas.find((each) => each.gid === gid);
    for (const { shard, bytes: size, rate } of replica?.serving ?? []) {
      put(config, operations, shard, Math.round(rate?.operations ?? 0));
      put(config, bytes, shard, size);
    }
  }
  for (const [storeId, { usage }] of reports) {
    for (const size of usage?.shards ?? []) {
      // A former owner or a deposed leader has an old size.
      if (leaders.get(owners[publishedShard(config, size.shard)] ?? 0) !== storeId) continue;
      put(config, keys, size.shard, size.keys);
      put(config, bytes, size.shard, size.bytes);
    }
  }
  const counters = [...reports].flatMap(([storeId, { usage }]) =>
    usage === undefined ? [] : [{ storeId, ...usage.counters }],
  );
  return {
    status,
    owners,
    operations,
    bytes,
    keys,
    pinned: config.shards.flatMap(({ pinned }, shard) => (pinned ? [shard] : [])),
    ranges: config.origins && rangesOf(config),
    counters,
    moves,
    lastBackup: config.extensions?.lastBackup,
  };
}

function rangesOf(config: ClusterConfig): ClusterOverview['ranges'] {
  const map = shardMapOf(config);
  return map.covering().map(({ shard }) => {
    const { from, to, modulus, residue } = map.extent(shard);
    return { shard, from: from.toHex(), to: to?.toHex(), modulus, residue };
  });
}

/** Encodes the result of the admin method `shards`. */
export function encodeShardList(inputs: Omit<OverviewInputs, 'moves'>): Uint8Array {
  const { owners, keys, bytes, operations, pinned, status } = makeOverview({ ...inputs, moves: [] });
  const shards = owners.map((gid, shard) => {
    const count = keys[shard] ?? null;
    return {
      gid,
      usage:
        count === null
          ? undefined
          : { keys: count, bytes: bytes[shard] ?? 0, operations: operations[shard] ?? 0 },
      obstacle: status.unsplit?.find((each) => each.shard === shard)?.reason,
    };
  });
  return shardList.encode({ origins: inputs.config.origins, shards, pinned });
}
