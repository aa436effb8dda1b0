import { CorruptionError, compareBytes } from '@flotilla/base';
import { MemoryStore } from '@flotilla/ports/testing';

/** Simulates tombstones that are never compacted, and counts how many of them scans pass over. */
export class TombstoneCountingStore extends MemoryStore {
  tombstonesScanned = 0;
  readonly #tombstones: Uint8Array[] = [];

  override delete(key: Uint8Array): void {
    super.delete(key);
    this.#tombstones.push(key);
  }

  override scan(
    from: Uint8Array,
    to: Uint8Array,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void {
    let end = to;
    super.scan(from, to, (key, value) => {
      const at = key.slice();
      const shouldContinue = visit(key, value);
      if (!shouldContinue) end = at;
      return shouldContinue;
    });
    for (const key of this.#tombstones) {
      if (compareBytes(from, key) <= 0 && compareBytes(key, end) < 0) this.tombstonesScanned++;
    }
  }
}

/** Fails every get with a checksum error. */
export class CorruptStore extends MemoryStore {
  override get(key: Uint8Array): Uint8Array | undefined {
    throw new CorruptionError(`checksum mismatch for a key of ${key.length} bytes`);
  }
}
