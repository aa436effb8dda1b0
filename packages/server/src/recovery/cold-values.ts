import { setTimeout as sleep } from 'node:timers/promises';
import { plural } from '@flotilla/base';
import { type ColdValue, decodeColdValue, type StoredRecord, storedLength } from '@flotilla/kv';
import type { ObjectResult } from '@flotilla/ports';
import { type OfflineStore, readableConfig } from '@flotilla/store';
import { ZstdCompressor } from '@flotilla/transport';
import { objectPrefix } from '@flotilla/wire';
import { ObjectStores } from '../objects/object-stores.ts';

/** The records that may wait for a fetch, and so the fetches in progress. */
const WINDOW_RECORDS = 32;
const RETRY_DELAYS_MS = [100, 1_000, 3_000];

/**
 * Yields the records in their order, with cold values fetched from the destination. Omits those that it cannot fetch, and reports
 * them at the end. After an outage it fetches no more, so that the local values can still be exported.
 */
export async function* withColdValues(
  records: Iterable<StoredRecord>,
  store: OfflineStore,
  damage: (message: string) => void,
): AsyncGenerator<StoredRecord> {
  const tiering = readableConfig(store).extensions?.tiering;
  const compressor = new ZstdCompressor();
  const stores = new ObjectStores();
  const objects = tiering && stores.open(tiering.destination);
  /** Counts by cause. */
  const omitted = new Map<string, number>();
  let outage: string | undefined;

  /** Returns the value, or why there is none. */
  const fetchValue = async (cold: ColdValue, attempt = 0): Promise<Uint8Array | string> => {
    if (tiering === undefined || objects === undefined) return 'this store has not saved the destination';
    if (outage !== undefined) return outage;
    const name = objectPrefix(tiering) + cold.object;
    const result = await new Promise<ObjectResult<Uint8Array>>((resolve) =>
      objects.read(name, cold.offset, storedLength(cold), resolve),
    );
    const value = result.ok ? decodeColdValue(store.hasher, compressor, cold, result.value) : undefined;
    if (value !== undefined) return value;
    if (result.ok || result.kind === 'missing')
      return `${tiering.destination}/${name} is ${result.ok ? 'corrupt' : 'missing or truncated'}`;
    const delayMs = result.kind === 'denied' ? undefined : RETRY_DELAYS_MS[attempt];
    if (delayMs === undefined) outage ??= `cannot read ${tiering.destination}: ${result.message}`;
    else await sleep(delayMs);
    return fetchValue(cold, attempt + 1);
  };
  const fetched = async (record: StoredRecord): Promise<StoredRecord | undefined> => {
    const value = record.cold === undefined ? record.value : await fetchValue(record.cold);
    if (typeof value !== 'string') return { key: record.key, value, expiresAt: record.expiresAt };
    omitted.set(value, (omitted.get(value) ?? 0) + 1);
    return undefined;
  };
  const window: Promise<StoredRecord | undefined>[] = [];
  async function* shrinkTo(length: number): AsyncGenerator<StoredRecord> {
    while (window.length > length) {
      const record = await window.shift();
      if (record !== undefined) yield record;
    }
  }

  try {
    for (const record of records) {
      if (record.cold === undefined && window.length === 0) {
        yield record;
        continue;
      }
      window.push(fetched(record));
      yield* shrinkTo(WINDOW_RECORDS);
    }
    yield* shrinkTo(0);
    for (const [why, count] of omitted) damage(`omitted ${plural(count, 'cold value')}: ${why}`);
  } finally {
    stores.close();
  }
}
