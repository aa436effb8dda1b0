import type { Db, KeyRecord, ReadOptions, SavedRecord } from '@flotilla/client';
import type { Context } from '../command-spec.ts';
import { failureOf } from '../failure.ts';
import { dumpFields } from './record.ts';

/** The expiry times of one batch are read concurrently. */
const BATCH_RECORDS = 512;
const BATCH_BYTES = 4 * 1024 * 1024;

/** Scans with TTLs. If a store is too old to report them, continues without. */
async function* dumpedRecords(
  database: Db,
  prefix: Uint8Array,
  { globals, output }: Context,
): AsyncGenerator<KeyRecord> {
  let after: Uint8Array | undefined;
  try {
    for await (const record of database.scan({ prefix, withTtl: true, ...globals.read })) {
      after = record.keyBytes;
      yield record;
    }
  } catch (error) {
    if (failureOf(error).report.code !== 'FLOTILLA_UNSUPPORTED') throw error;
    const message = 'the dump omits expiry times, because some stores are too old to report them';
    output.note(output.json ? JSON.stringify({ event: 'warning', message }) : `warning: ${message}`);
    yield* database.scan({ prefix, ...(after === undefined ? {} : { after }), ...globals.read });
  }
}

/**
 * Reads the time at which a scanned record expires. Its TTL counts from the read of its page, which can be long ago if the
 * output is slow. Returns undefined if the record is gone.
 */
async function withExpiry(
  database: Db,
  scanned: KeyRecord,
  read: ReadOptions,
): Promise<SavedRecord | undefined> {
  const key = scanned.keyBytes;
  if (!Number.isFinite(scanned.ttl)) return { key, value: scanned.value, expiresAt: 0 };
  const first = await database.expiry(key, read);
  // The old value must not get the expiry of a new one.
  const [record, expiry] =
    first === undefined || first.version === scanned.version
      ? [scanned, first]
      : await Promise.all([database.get(key, read), database.expiry(key, read)]);
  if (record === undefined || expiry === undefined) return undefined;
  const expiresAt = Number.isFinite(expiry.ttl) ? (expiry.at ?? Date.now() + expiry.ttl) : 0;
  return { key, value: record.value, expiresAt };
}

/** Prints the records of a prefix in key order. */
export async function dumpFromCluster(database: Db, prefix: Uint8Array, context: Context): Promise<void> {
  const { output, globals } = context;
  const batch: KeyRecord[] = [];
  let bytes = 0;
  const print = async (): Promise<void> => {
    bytes = 0;
    const records = await Promise.all(
      batch.splice(0).map((each) => withExpiry(database, each, globals.read)),
    );
    for (const record of records) if (record !== undefined) await output.value(dumpFields(record));
  };
  for await (const record of dumpedRecords(database, prefix, context)) {
    bytes += record.value.length;
    if (batch.push(record) === BATCH_RECORDS || bytes >= BATCH_BYTES) await print();
    if (output.closed) return;
  }
  await print();
}
