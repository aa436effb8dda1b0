import { compareBytes, equalBytes, must } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  type BackupRecord,
  type BackupSystemItem,
  type JournalChange,
  JournalItemType,
} from '@flotilla/wire';
import { holdsKey, isEmptySpan } from '@flotilla/wire/internal/extent';
import type { ReadonlyShardMap } from '@flotilla/wire/internal/shard-map';
import type { RestoreSource } from '../ports.ts';
import { byTypeAndKey, merge, overlay, type SortedChanges } from './sort-changes.ts';
import type { Spool } from './spool.ts';

/** Merges a backup and the sorted journals after it into the shards of a restore point (docs/internals/backups.md#journals-in-a-split). */

export interface PointParts {
  readonly base: RestoreSource;
  readonly spool: Spool;
  /** One for each shard of the point. */
  readonly journals: readonly SortedChanges[];
  /** The shard count at the start of the journals. */
  readonly startShardCount: number;
  readonly map: ReadonlyShardMap;
  /** The first keys of the shards, ascending. */
  readonly boundaries: readonly Uint8Array[];
  readonly hasher: Hasher;
}

function changesOf({ journals }: PointParts, shard: number): SortedChanges {
  return must(journals[shard], 'the point has no such shard');
}

function byKey(left: BackupRecord, right: BackupRecord): number {
  return compareBytes(left.key, right.key);
}

/**
 * A journal may start before its backup. The last change of a key is its state at the point in either case. A split never
 * lowers the shard number of a key, so the journal with the higher number has the later changes.
 */
export async function* pointRecords(
  parts: PointParts,
  shard: number,
  prefixes: readonly Uint8Array[] | undefined,
): AsyncGenerator<readonly BackupRecord[]> {
  const { base, spool, startShardCount, map, boundaries, hasher } = parts;
  const extent = map.extent(shard);
  if (isEmptySpan(extent)) return;
  const isInShard = (key: Uint8Array): boolean =>
    map.count === startShardCount || holdsKey(extent, key, hasher);
  const range = boundaries.findLastIndex((boundary) => equalBytes(boundary, extent.from));
  const runs = map
    .lineage(shard, startShardCount)
    .flatMap((holder) => changesOf(parts, holder).records.get(range) ?? []);
  const ancestor = must(map.lineage(shard, base.shardCount)[0], 'a shard of the backup');
  const merged = overlay(base.records(ancestor, prefixes), merge(spool, runs), byKey);
  for await (const batch of merged) {
    const records = batch.filter(({ key, value }) => value !== undefined && isInShard(key));
    if (records.length > 0) yield records;
  }
}

/** Intents and decisions stay with their shard number, so a new shard starts with none. */
export async function* pointSystemItems(parts: PointParts, shard: number): AsyncGenerator<BackupSystemItem> {
  const { base, spool } = parts;
  const stored = shard < base.shardCount ? asChanges(base.systemItems(shard)) : [];
  for await (const batch of overlay(stored, spool.read(changesOf(parts, shard).systemItems), byTypeAndKey)) {
    for (const { type, key: id, version: revision, value: payload } of batch)
      if (payload !== undefined)
        yield { type: type === JournalItemType.intent ? 'intent' : 'decision', id, revision, payload };
  }
}

async function* asChanges(items: AsyncIterable<BackupSystemItem>): AsyncGenerator<readonly JournalChange[]> {
  for await (const { type, id: key, revision: version, payload: value } of items)
    yield [{ type: JournalItemType[type], key, version, createVersion: 0, expiresAt: 0, value }];
}
