import type { KeyRecord, SavedRecord } from '@flotilla/client';
import { IncompleteValues, withoutUnownedParts } from '../../data/transfer/large-values.ts';
import { dumpFields } from '../../data/transfer/record.ts';
import type { Output } from '../../framework/output.ts';

/** The expiry times of one batch are read concurrently. */
const BATCH_RECORDS = 512;
const BATCH_BYTES = 4 * 1024 * 1024;

/** Returns a scanned record with the time of its expiry, or undefined if it is gone. */
type WithExpiry = (scanned: KeyRecord) => Promise<SavedRecord | undefined>;

export function endOf(ttl: number | undefined, now: number): number {
  return ttl !== undefined && Number.isFinite(ttl) ? now + ttl : 0;
}

/** Prints the results of a scan as a dump. */
export class RecordPrinter {
  printed = 0;
  readonly #output: Output;
  readonly #withExpiry: WithExpiry;
  readonly #incomplete = new IncompleteValues();
  readonly #isDumped = withoutUnownedParts();

  constructor(output: Output, withExpiry: WithExpiry) {
    this.#output = output;
    this.#withExpiry = withExpiry;
  }

  /** Ends early if the output is closed. */
  async print(records: AsyncIterable<KeyRecord>): Promise<void> {
    const batch: KeyRecord[] = [];
    let bytes = 0;
    for await (const record of records) {
      bytes += record.value.length;
      if (batch.push(record) === BATCH_RECORDS || bytes >= BATCH_BYTES) {
        bytes = 0;
        await this.#printBatch(batch.splice(0));
      }
      if (this.#output.closed) return;
    }
    await this.#printBatch(batch);
  }

  /** Throws if a large value of an adapter was printed without all its parts. */
  checkLargeValues(): void {
    if (!this.#output.closed) this.#incomplete.checkDump();
  }

  async #printBatch(batch: readonly KeyRecord[]): Promise<void> {
    for (const record of await Promise.all(batch.map(this.#withExpiry))) {
      if (record === undefined || !this.#isDumped(record.key)) continue;
      this.#incomplete.add(record.key, record.value, record.expiresAt);
      await this.#output.value(dumpFields(record));
      this.printed++;
    }
  }
}
