import { compareBytes, equalBytes, startsWithBytes } from '@flotilla/base';
import { AbortedError, ConflictError, type Db, type KeyInfo, type SavedRecord } from '@flotilla/client';
import { isPositionKey } from '@flotilla/client/internal/collection-keys';
import { type ReservedKey, reservedKeyOf } from '@flotilla/client/internal/part-layout';
import { queuePrefixOf } from '@flotilla/client/internal/queue-keys';
import { isLockKey } from '@flotilla/wire';
import { isMarkerRecord, skipReason } from '../../data/transfer/copy-rules.ts';
import { leaseForImport } from '../../data/transfer/large-values.ts';
import type { Batches } from '../source/record-sorter.ts';
import { hasOtherState, isChangedJobRecord } from './job-state.ts';
import type { QueueGuard } from './queue-guard.ts';
import { WriteWindow } from './write-window.ts';

/** Compares sorted records with a scan of the cluster, and writes the differences, each on the condition of the version seen. */

export type KeyOutcome =
  | 'created'
  | 'overwritten'
  | 'deleted'
  /** The key exists, and was not compared. */
  | 'existing'
  | 'unchanged'
  /** The key is not in the backup, and was kept. */
  | 'extra'
  | 'expired'
  | 'locks'
  /** The key belongs to a queue that is skipped. */
  | 'queueRecords'
  /** Another client changed the key after the scan had read it. */
  | 'conflicts';

export interface ReconcileOptions {
  /** All records have this prefix. */
  readonly prefix: Uint8Array;
  /** The cluster's keys with this prefix are passed over. */
  readonly except?: Uint8Array | undefined;
  readonly overwrite: boolean;
  readonly deleteExtra: boolean;
  /** Whether the queue with this prefix is restored. By default, none is. */
  readonly includes?: (queue: Uint8Array) => boolean;
  readonly guard?: QueueGuard;
  /** Reports the outcomes without writing. */
  readonly plan: boolean;
  /** Stops sending, and waits for the writes in flight. */
  readonly signal: AbortSignal;
  /** Called once per key. It is awaited, so that a slow consumer applies backpressure. */
  readonly report: (outcome: KeyOutcome, key: Uint8Array) => Promise<void> | undefined;
}

/** It has a value and a TTL only with `overwrite`. */
type LiveRecord = KeyInfo & { readonly value?: Uint8Array };

/** What is done with a record of the backup, and with one that only the cluster has. */
export interface KeyRules {
  restore(
    database: Db,
    saved: SavedRecord,
    live: LiveRecord | undefined,
    options: ReconcileOptions,
  ): Promise<KeyOutcome>;
  remove(database: Db, live: LiveRecord, options: ReconcileOptions): Promise<KeyOutcome>;
}

/** The expiries in a dump, and those that an earlier load has set, can be inexact. */
const EXPIRY_TOLERANCE_MS = 1_000;
/** A record with an expiry counts as this much larger. Few are then in flight, because a write that waits a second expires late. */
const EXPIRY_BYTES = 32 * 1024;

async function isSame(
  database: Db,
  { key, value, expiresAt }: SavedRecord,
  live: LiveRecord,
): Promise<boolean> {
  if (live.value === undefined || !equalBytes(live.value, value)) return false;
  if (expiresAt === 0) return !Number.isFinite(live.ttl);
  // The TTL from the scan counts from an unknown time.
  const expiry = await database.expiry(key);
  return (
    expiry !== undefined &&
    Math.abs((expiry.at ?? Date.now() + expiry.ttl) - expiresAt) <= EXPIRY_TOLERANCE_MS
  );
}

export function put(
  database: Db,
  { key, value, expiresAt }: SavedRecord,
  version: number,
  guard?: QueueGuard,
): Promise<unknown> {
  if (expiresAt === 0)
    return (
      guard?.write({ type: 'put', key, value }, version) ?? database.put(key, value, { ifVersion: version })
    );
  // Only a transaction can name the time of an expiry.
  return database.transaction(async (tx) => {
    tx.check({ key, version });
    tx.put(key, value, { ttl: Math.max(1, expiresAt - Date.now()), alignTo: expiresAt });
  });
}

async function isLiveLock(database: Db, key: Uint8Array): Promise<boolean> {
  return isLockKey(key, true) && isLockKey(key, (await database.ttl(key)) !== Number.POSITIVE_INFINITY);
}

/** Restores a reserved record of an adapter's large value. Such a record is never modified. */
async function restoreReserved(
  database: Db,
  saved: SavedRecord,
  reserved: ReservedKey,
  { overwrite, plan }: ReconcileOptions,
): Promise<KeyOutcome> {
  if (reserved.kind === 'lease') return 'unchanged';
  if (!plan) await leaseForImport(database, reserved);
  // An adapter may have collected the record since the scan.
  if (await database.exists(saved.key)) return overwrite ? 'unchanged' : 'existing';
  if (!plan) await put(database, saved, 0);
  return 'created';
}

/** Whether a restore without `overwrite` omits the record. */
async function keepsLive(
  database: Db,
  saved: SavedRecord,
  live: LiveRecord | undefined,
  deleteExtra: boolean,
): Promise<boolean> {
  const queue = queuePrefixOf(saved.key);
  if (queue === undefined) return live !== undefined;
  if (live === undefined) return !deleteExtra && hasOtherState(database, queue, saved.key);
  // `deleteExtra` deletes the current state of a job, so it must reset the job's other records too.
  return !(deleteExtra && (await isChangedJobRecord(database, queue, saved)));
}

async function restoreKey(
  database: Db,
  saved: SavedRecord,
  live: LiveRecord | undefined,
  options: ReconcileOptions,
): Promise<KeyOutcome> {
  const { overwrite, plan, guard } = options;
  const skipped = skipReason(saved.key, saved.expiresAt !== 0, (queue) => options.includes?.(queue) === true);
  if (skipped !== undefined) return skipped;
  // A key that was renewed after the backup is therefore neither overwritten nor deleted.
  if (saved.expiresAt !== 0 && saved.expiresAt <= Date.now()) return 'expired';
  const reserved = reservedKeyOf(saved.key);
  if (reserved !== undefined) return restoreReserved(database, saved, reserved, options);
  if (!overwrite && (await keepsLive(database, saved, live, options.deleteExtra))) return 'existing';
  if (live !== undefined && (await isLiveLock(database, saved.key))) return 'locks';
  if (live !== undefined && (await isSame(database, saved, live))) return 'unchanged';
  if (!plan) await put(database, saved, live?.version ?? 0, guard);
  return live === undefined ? 'created' : 'overwritten';
}

async function removeKey(
  database: Db,
  { keyBytes, version }: LiveRecord,
  { deleteExtra, plan, includes, guard }: ReconcileOptions,
): Promise<KeyOutcome> {
  if (await isLiveLock(database, keyBytes)) return 'locks';
  if (!deleteExtra) return 'extra';
  const queue = queuePrefixOf(keyBytes);
  if (queue !== undefined && includes?.(queue) !== true) return 'queueRecords';
  try {
    if (!plan)
      await (guard?.write({ type: 'delete', key: keyBytes }, version) ??
        database.delete(keyBytes, { ifVersion: version }));
  } catch (error) {
    const isGone = error instanceof ConflictError && error.actual === 0;
    if (!isGone) throw error;
  }
  return 'deleted';
}

export const keyRules: KeyRules = { restore: restoreKey, remove: removeKey };

/** When it settles, no write is in flight. A key is written only after the scan has passed it, so the scan sees no own write. */
export async function reconcile(
  database: Db,
  records: Batches,
  options: ReconcileOptions,
  rules: KeyRules = keyRules,
): Promise<void> {
  const { prefix, except, overwrite, signal, report } = options;
  const scan: AsyncGenerator<LiveRecord, void> = overwrite
    ? database.scan({ prefix, signal, withTtl: true })
    : database.keys({ prefix, signal });
  const nextLive = async (): Promise<LiveRecord | undefined> => (await scan.next()).value ?? undefined;
  const window = new WriteWindow();
  const start = async (
    key: Uint8Array,
    valueBytes: number,
    work: () => Promise<KeyOutcome>,
  ): Promise<void> => {
    if (window.isClosed) await window.room();
    if (signal.aborted) throw new AbortedError('stopped by a signal');
    if (isMarkerRecord(key)) return;
    const reported = work().then(
      // The position in a collection's partition is not copied, and has the mark of this restore.
      (outcome) => (isPositionKey(key) ? undefined : report(outcome, key)),
      (error: unknown) => (error instanceof ConflictError ? report('conflicts', key) : Promise.reject(error)),
    );
    window.add(reported, key.length + valueBytes);
  };
  const remove = async (extra: LiveRecord): Promise<void> => {
    if (except !== undefined && startsWithBytes(extra.keyBytes, except)) return;
    // Only an adapter deletes parts. These may belong to a key that was written after the scan had passed it.
    if (reservedKeyOf(extra.keyBytes) === undefined)
      await start(extra.keyBytes, extra.value?.length ?? 0, () => rules.remove(database, extra, options));
  };
  try {
    let live = await nextLive();
    for await (const batch of records) {
      for (const saved of batch) {
        for (; live !== undefined && compareBytes(live.keyBytes, saved.key) < 0; live = await nextLive())
          await remove(live);
        const match = live !== undefined && equalBytes(live.keyBytes, saved.key) ? live : undefined;
        const bytes =
          saved.value.length + (match?.value?.length ?? 0) + (saved.expiresAt === 0 ? 0 : EXPIRY_BYTES);
        await start(saved.key, bytes, () => rules.restore(database, saved, match, options));
        if (match !== undefined) live = await nextLive();
      }
    }
    for (; live !== undefined; live = await nextLive()) await remove(live);
  } finally {
    await scan.return();
    await window.drain();
  }
}
