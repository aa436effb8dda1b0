import type { Db, KeyRecord, ReadOptions, SavedRecord } from '@flotilla/client';
import type { Context } from '../../framework/command-spec.ts';
import { endOf, RecordPrinter } from './record-printer.ts';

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
  const expiry = await database.expiry(key, read);
  if (expiry === undefined) return undefined;
  // A value must not get the expiry of another version.
  const record = expiry.version === scanned.version ? scanned : await database.get(key, read);
  if (record === undefined) return undefined;
  if (record.version !== expiry.version) return scanOne(database, key, read);
  return { key, value: record.value, expiresAt: expiry.at ?? endOf(expiry.ttl, Date.now()) };
}

/** Prints the records of a prefix in key order. */
export async function dumpFromCluster(database: Db, prefix: Uint8Array, context: Context): Promise<void> {
  const { output, globals } = context;
  const printer = new RecordPrinter(output, (record) => withExpiry(database, record, globals.read));
  await printer.print(database.scan({ prefix, withTtl: true, ...globals.read }));
  printer.checkLargeValues();
}
