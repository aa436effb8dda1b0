import type { KeyRecord, SavedRecord } from '@flotilla/client';
import { withoutUnownedParts } from '../../data/transfer/large-values.ts';

/** The expiry times of one batch are read concurrently. */
const BATCH_RECORDS = 512;
const BATCH_BYTES = 4 * 1024 * 1024;

/** Reads the time at which a scanned record expires. Returns undefined if the record is gone. */
type WithExpiry = (scanned: KeyRecord) => Promise<SavedRecord | undefined>;

/** Returns the records of a scan as a dump has them. */
export async function* savedRecords(
  scan: AsyncIterable<KeyRecord>,
  withExpiry: WithExpiry,
): AsyncGenerator<SavedRecord[]> {
  const isDumped = withoutUnownedParts();
  const saved = async (batch: readonly KeyRecord[]): Promise<SavedRecord[]> => {
    const records = await Promise.all(
      batch.map((record) =>
        Number.isFinite(record.ttl)
          ? withExpiry(record)
          : { key: record.keyBytes, value: record.value, expiresAt: 0 },
      ),
    );
    return records.filter((record) => record !== undefined).filter(({ key }) => isDumped(key));
  };
  const batch: KeyRecord[] = [];
  let bytes = 0;
  for await (const record of scan) {
    bytes += record.value.length;
    if (batch.push(record) < BATCH_RECORDS && bytes < BATCH_BYTES) continue;
    bytes = 0;
    yield await saved(batch.splice(0));
  }
  yield await saved(batch);
}

export function endOf(ttl: number | undefined, now: number): number {
  return ttl !== undefined && Number.isFinite(ttl) ? now + ttl : 0;
}
