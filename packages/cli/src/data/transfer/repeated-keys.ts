import { quoted } from './record.ts';
import { type Entries, mapRecords } from './source.ts';

/** Keys that are remembered. Later keys are only compared with these, so the table takes 16 MiB for any file. */
const KEYS_MAX = 2 ** 20;
const SLOTS = 2 * KEYS_MAX;

/** A set of 63-bit hashes with linear probing. */
class SeenKeys {
  readonly #table = new Int32Array(2 * SLOTS);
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
    const table = this.#table;
    let at = 2 * ((low >>> 11) % SLOTS);
    for (; table[at] !== 0; at = (at + 2) % table.length)
      if (table[at] === high && table[at + 1] === low) return true;
    if (this.#count++ < KEYS_MAX) {
      table[at] = high;
      table[at + 1] = low;
    }
    return false;
  }
}

/** Passes the entries on, and warns of the first record that replaces an earlier one. */
export function warnOfRepeatedKeys(entries: Entries, warn: (message: string) => void): Entries {
  let seen: SeenKeys | undefined = new SeenKeys();
  return mapRecords(entries, (record, line) => {
    if (seen?.add(record.key) && !record.ifAbsent) {
      seen = undefined;
      warn(
        `the key ${quoted(Buffer.from(record.key).toString())} is repeated in line ${line}, and others may be: the last record of a key wins`,
      );
    }
    return record;
  });
}
