import type { Db, KeyRecord, ReadOptions, SavedRecord } from '@flotilla/client';
import { IncompleteValues } from '../../data/transfer/large-values.ts';
import { ReceiptSummary } from '../../data/transfer/receipt-summary.ts';
import { withItsReceipts } from '../../data/transfer/receipts.ts';
import type { Context } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { printDump } from './print-dump.ts';
import { endOf, savedRecords } from './scanned-records.ts';
import { snapshotRecords } from './snapshot-records.ts';

/** Long enough to survive an election or a store restart. */
const DUMP_TIMEOUT_MS = 30_000;

/** Reads a value and its TTL atomically. This asks every shard, and the expiry is early by up to the duration of the call. */
async function scanOne(database: Db, key: Uint8Array, read: ReadOptions): Promise<SavedRecord | undefined> {
  const now = Date.now();
  for await (const { keyBytes, value, ttl } of database.scan({
    prefix: key,
    limit: 1,
    withTtl: true,
    ...read,
  }))
    if (keyBytes.length === key.length) return { key, value, expiresAt: endOf(ttl, now) };
  return undefined;
}

/** The TTL of a scanned record counts from the read of its page, which can be long ago if the output is slow. */
async function withExpiry(
  database: Db,
  scanned: KeyRecord,
  read: ReadOptions,
): Promise<SavedRecord | undefined> {
  const key = scanned.keyBytes;
  const expiry = await database.expiry(key, read);
  if (expiry === undefined) return undefined;
  // A value must not get the expiry of another version.
  const record = expiry.version === scanned.version ? scanned : await database.get(key, read);
  if (record === undefined) return undefined;
  if (record.version !== expiry.version) return scanOne(database, key, read);
  return { key, value: record.value, expiresAt: expiry.at ?? endOf(expiry.ttl, Date.now()) };
}

async function* recordsOf(
  database: Db,
  dumped: Uint8Array,
  summary: ReceiptSummary,
  read: ReadOptions,
  signal: AbortSignal,
  onRevision: (revision: number) => void,
): AsyncIterable<SavedRecord[]> {
  if (read.read === 'linearizable')
    return yield* snapshotRecords(database, dumped, summary, signal, onRevision);
  // Only a snapshot reports the revisions, so the load must rely on its clock.
  onRevision(0);
  const scope = await summary.readableScope(database, { ...read, signal });
  await summary.read(scope, (range) => database.scan({ ...range, ...read, signal }));
  for (const prefix of withItsReceipts(dumped)) {
    const scan = database.scan({ prefix, withTtl: true, ...read, signal });
    yield* savedRecords(scan, (record) => withExpiry(database, record, { ...read, signal }));
  }
}

/** Prints the receipts and the records of a prefix, each in key order. They are of one instant, unless `--read` is weaker than linearizable. */
export async function dumpFromCluster(prefix: Uint8Array, context: Context): Promise<void> {
  const { output, globals } = context;
  const incomplete = new IncompleteValues();
  const summary = new ReceiptSummary(prefix);
  await printDump(output, prefix, summary, async (print, setSource) => {
    const database = await context.database(globals.timeoutGiven ? globals.timeoutMs : DUMP_TIMEOUT_MS);
    const onRevision = (revision: number): void => setSource({ id: database.clusterId, revision });
    await untilSignal(async (signal) => {
      try {
        for await (const batch of recordsOf(database, prefix, summary, globals.read, signal, onRevision))
          for (const record of batch) {
            if (output.closed) return;
            incomplete.add(record.key, record.value, record.expiresAt);
            await print(record);
          }
      } catch (error) {
        if (!signal.aborted) throw error;
        throw new CommandFailure('stopped by a signal', ExitCode.refused, 'FLOTILLA_ABORTED');
      }
    });
  });
  if (!output.closed) incomplete.checkDump();
}
