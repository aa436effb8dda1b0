import { ShardState, type StoredCopy, storedCopies } from '@flotilla/kv';
import { type ClusterConfig, initialShardCount, shardOf } from '@flotilla/wire';
import { shardCountAt } from '@flotilla/wire/internal/shard-map';
import { copyOf, newestCopies, partsAt } from './copies.ts';
import type { ExportObserver, ExportReplay } from './export-replay.ts';
import type { OfflineStore } from './offline-store.ts';

/** A copy of a shard whose records are exported. */
export interface ExportSource extends StoredCopy {
  readonly group: ExportReplay;
  /** Undefined if the shard's metadata is unreadable. */
  readonly recordCount?: number;
  /** Another copy may have replaced this one. */
  readonly mayBeStale: boolean;
  /** Groups split at different times, so a copy may be the newest for only some of its keys. */
  readonly isNewest?: (key: Uint8Array) => boolean;
}

/** Chooses the copies to export, in shard order. Those that may be stale come first, so that a load overwrites them. */
export function exportSources(
  { stateStore, hasher }: OfflineStore,
  groups: readonly ExportReplay[],
  config: ClusterConfig,
  observer: ExportObserver,
): ExportSource[] {
  const intact = groups.filter((group) => group.hasShardMetadata);
  const held = intact.flatMap((group) => [...group.machine.shards()].map((status) => ({ group, status })));
  const found = groups.flatMap((group) => {
    if (intact.includes(group)) return [];
    observer.damage(
      `group ${group.gid}: its shard metadata is corrupt, so the missing records cannot be counted`,
    );
    return storedCopies(stateStore, group.prefix).map((copy) => ({ ...copy, group }));
  });

  const depth = held.reduce((most, { status }) => Math.max(most, status.depth ?? 0), config.depth ?? 0);
  const initialCount = initialShardCount(config);
  const parts = newestCopies(
    held.flatMap((source) => {
      const whole = copyOf(source.status);
      // Only a serving copy has its depth loaded. A copy whose depth may be lost must not displace its other half.
      const loaded = whole.state === ShardState.serving ? whole : { ...whole, depth: config.depth ?? 0 };
      const own = source.group.isExact ? loaded : { ...whole, depth };
      return partsAt(own, initialCount, depth).map((copy) => ({ source, copy }));
    }),
  );
  const shardCount = shardCountAt(initialCount, depth);
  const { size } = new Set([...parts.keys(), ...found.map(({ shard }) => shard)]);
  if (size < shardCount) observer.note(`the store holds ${size} of ${shardCount} shards`);

  const sources: ExportSource[] = [];
  for (const [source, copy] of new Map([...parts.values()].map((part) => [part.source, part.copy]))) {
    const { group } = source;
    const { shard, generation, recordCount, state } = source.status;
    if (!copy.isComplete) observer.note(`shard ${shard} is the unfinished copy of a move and lacks keys`);
    if (group.machine.restoring(shard) !== undefined)
      observer.note(`shard ${shard} is part of an unfinished restore and may lack keys`);
    const isNewest = (key: Uint8Array): boolean =>
      copy.splitsBehind === undefined || parts.get(shardOf(key, shardCount, hasher))?.source === source;
    const mayBeStale = state !== ShardState.serving && found.some((other) => other.shard === shard);
    sources.push({ group, shard, generation, recordCount, mayBeStale, isNewest });
  }
  // Without metadata, a copy is current only if no move or split has made another. Both halves of a split have one generation.
  const ambiguous = found.filter(
    (copy) => parts.has(copy.shard) || found.some((other) => other !== copy && other.shard === copy.shard),
  );
  for (const copy of found) {
    const { group, shard, generation } = copy;
    const isOwned = (config.shards[shard]?.owner ?? group.gid) === group.gid;
    const isAmbiguous = ambiguous.some((other) => other.group === group && other.generation === generation);
    sources.push({ ...copy, mayBeStale: !isOwned || isAmbiguous });
  }
  return sources.sort(
    (left, right) => Number(right.mayBeStale) - Number(left.mayBeStale) || left.shard - right.shard,
  );
}
