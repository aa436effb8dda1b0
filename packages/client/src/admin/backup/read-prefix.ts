import { binaryText, must, prefixEnd, startsWithBytes } from '@flotilla/base';
import { foldWrites, type TransactionWrite, transactionLimits } from '@flotilla/wire';
import { ShardMap } from '@flotilla/wire/internal/shard-map';
import { BackupError } from './backup-error.ts';
import { type BackupWorkOptions, eachShard } from './each-shard.ts';
import { addDecisions, committedWrites } from './intents.ts';
import type { RestoreSource } from './ports.ts';

/**
 * A record as a client would have read it at the instant of a backup. Its bytes are views of larger buffers.
 * @internal
 */
export interface SavedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** 0 if the record does not expire. */
  readonly expiresAt: number;
}

/** The expiry that a full restore would give a write at log time `time`. */
function expiryOf({ ttl, alignTo = 0 }: TransactionWrite, kept: number, time: number): number {
  if (ttl === 'keep') return kept;
  if (alignTo > time && Math.abs(alignTo - time - ttl) <= transactionLimits.expiryAlignment) return alignTo;
  return ttl === 0 ? 0 : Math.min(time + ttl, Number.MAX_SAFE_INTEGER);
}

/** Returns the record after the committed writes of its key, or undefined if they delete it. */
function afterWrites(
  stored: SavedRecord | undefined,
  writes: readonly TransactionWrite[],
  time: number,
): SavedRecord | undefined {
  const { key } = must(writes[0], 'a write');
  const write = foldWrites(key, stored?.value, writes);
  if ('reason' in write)
    throw new BackupError(
      'damaged',
      'a transaction in the backup does not fit its records: use another backup',
    );
  return write.value && { key, value: write.value, expiresAt: expiryOf(write, stored?.expiresAt ?? 0, time) };
}

/**
 * Passes the records with one of the prefixes to `take`, in no particular order, with the committed transactions applied. Calls of
 * `take` may overlap. The checksum of a file is known only at its end, so use no record before the promise resolves.
 * @internal
 */
export async function readBackupPrefix(
  source: RestoreSource,
  prefixes: readonly Uint8Array[],
  take: (records: readonly SavedRecord[]) => Promise<void>,
  options: BackupWorkOptions = {},
): Promise<void> {
  const { backupId: id, shards } = source;
  const task = { id, phase: 'verifying' } as const;
  const time = Math.max(...shards.map((mark) => mark.time));
  const isPresent = (record: SavedRecord | undefined): record is SavedRecord =>
    record !== undefined && (record.expiresAt === 0 || record.expiresAt > time);
  const hasPrefix = ({ key }: { readonly key: Uint8Array }): boolean =>
    prefixes.some((prefix) => startsWithBytes(key, prefix));
  const committed = new Set<string>();
  await eachShard(task, shards, { signal: options.signal }, ({ shard }) =>
    addDecisions(source, shard, committed),
  );

  const map = new ShardMap(source);
  const covering = prefixes.flatMap((prefix) => map.covering({ from: prefix, to: prefixEnd(prefix) }));
  const holders = [...new Set(covering.flatMap(({ shard }) => shards[shard] ?? []))];
  await eachShard(task, holders, options, async ({ shard, records: total }, advance) => {
    // The transaction limits bound the intents of a shard.
    const intents: TransactionWrite[][] = [];
    for await (const writes of committedWrites(source, shard, committed))
      intents.push(writes.filter(hasPrefix));
    const pending = Map.groupBy(intents.flat(), ({ key }) => binaryText(key));
    const resolve = (record: SavedRecord): SavedRecord | undefined => {
      const writes = pending.size === 0 ? undefined : pending.get(binaryText(record.key));
      if (writes === undefined) return record;
      pending.delete(binaryText(record.key));
      return afterWrites(record, writes, time);
    };
    let count = 0;
    for await (const batch of source.records(shard, prefixes)) {
      await take((batch as readonly SavedRecord[]).filter(hasPrefix).map(resolve).filter(isPresent));
      count += batch.length;
      advance(batch.length);
    }
    await take([...pending.values()].map((writes) => afterWrites(undefined, writes, time)).filter(isPresent));
    advance(total - count);
  });
}
