import { quote } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';
import { type Entries, mapRecords } from './source.ts';

/** Keys that are remembered. Later keys are only compared with these, so the table takes at most 128 MiB. */
const KEYS_MAX = 2 ** 23;

/** A set of 63-bit hashes with linear probing. At most half of its slots are used. */
class SeenKeys {
  #table = new Int32Array(4096);
  #count = 0;

  /** Returns whether the key was added before. */
  add(key: Uint8Array): boolean {
    let low = key.length;
    let high = 1;
    for (const byte of key) {
      low = Math.imul(low ^ (low >>> 15) ^ byte, 0x9e3779b1);
      high = Math.imul(high ^ (high >>> 13) ^ byte, 0x85ebca6b) + low;
    }
    // Zero marks a free slot.
    high |= 1;
    const at = this.#slotOf(high, low);
    if (this.#table[at] !== 0) return true;
    if (this.#count === KEYS_MAX) return false;
    this.#fill(at, high, low);
    if (4 * ++this.#count > this.#table.length) this.#grow();
    return false;
  }

  /** Returns the slot that has this hash, or else the free one for it. */
  #slotOf(high: number, low: number): number {
    const table = this.#table;
    let at = (low >>> (Math.clz32(table.length) + 1)) & ~1;
    while (table[at] !== 0 && (table[at] !== high || table[at + 1] !== low)) at = (at + 2) % table.length;
    return at;
  }

  #fill(at: number, high: number, low: number): void {
    this.#table[at] = high;
    this.#table[at + 1] = low;
  }

  #grow(): void {
    const old = this.#table;
    this.#table = new Int32Array(2 * old.length);
    for (let at = 0; at < old.length; at += 2) {
      const high = old[at] as number;
      const low = old[at + 1] as number;
      if (high !== 0) this.#fill(this.#slotOf(high, low), high, low);
    }
  }
}

const ADVICE =
  'select a unique key, like --key-field tenant,id --key-separator /, or use --allow-repeats to keep one record of each key';

/** Refuses each record that would replace an earlier one. */
export function withoutRepeatedKeys(entries: Entries, advice: string = ADVICE): Entries {
  const seen = new SeenKeys();
  return mapRecords(entries, (record) => {
    if (!seen.add(record.key) || record.ifAbsent) return record;
    throw new CommandFailure(
      `the key ${quote(Buffer.from(record.key).toString())} is repeated, so a record would be lost: ${advice}`,
    );
  });
}
