import { binaryText } from '@flotilla/base';
import { MirrorFullError } from '../errors.ts';
import type { KeyRecord } from '../values.ts';

export interface MirrorLimits {
  readonly maxKeys: number;
  readonly maxBytes: number;
}

function sizeOf(record: KeyRecord | undefined): number {
  return record === undefined ? 0 : record.keyBytes.length + record.value.length;
}

/** The records of a mirror, within its limits. */
export class MirrorTable {
  readonly #limits: MirrorLimits;
  /** By the bytes of the key, because keys that are not UTF-8 can have the same text. */
  readonly #records = new Map<string, KeyRecord>();
  #bytes = 0;

  constructor(limits: MirrorLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#records.size;
  }

  get(key: Uint8Array): KeyRecord | undefined {
    return this.#records.get(binaryText(key));
  }

  records(): MapIterator<KeyRecord> {
    return this.#records.values();
  }

  /** Stores or removes the record of a key, and returns the previous one. Throws if a limit would be exceeded. */
  set(key: Uint8Array, record: KeyRecord | undefined): KeyRecord | undefined {
    const name = binaryText(key);
    const previous = this.#records.get(name);
    const bytes = this.#bytes + sizeOf(record) - sizeOf(previous);
    if (bytes > this.#limits.maxBytes) throw this.#full('maxBytes');
    if (record === undefined) this.#records.delete(name);
    else if (previous === undefined && this.size >= this.#limits.maxKeys) throw this.#full('maxKeys');
    else this.#records.set(name, record);
    this.#bytes = bytes;
    return previous;
  }

  #full(limit: keyof MirrorLimits): MirrorFullError {
    return new MirrorFullError(
      `the mirrored keys exceed ${limit} (${this.#limits[limit]}): raise it, or mirror a longer prefix`,
    );
  }
}
