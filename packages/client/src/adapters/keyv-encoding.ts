import { createHash } from 'node:crypto';
import type { KeyInfo } from '../values.ts';
import type { Encoding } from './records.ts';
import type { Change, Key } from './shared.ts';

/** Precedes the hash of a key. UTF-8 never contains this byte. */
const HASHED = 0xfe;
const HASH_BYTES = 65;
/** A hashed key keeps its start, so that the prefixes of roles, dumps and restores cover it. */
const KEPT_BYTES_MAX = 512;
const NEWLINE = 0x0a;

/** Preserves a leading byte order mark. */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Stores text. A key that the client would refuse ends in its hash, and is kept as the first line of the value. */
export class KeyvEncoding implements Encoding<string> {
  readonly isBinary = false;
  /** It has only ASCII characters. */
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  key(key: string, bytesMax: number): Key {
    if ((3 * key.length <= bytesMax || Buffer.byteLength(key) <= bytesMax) && key.isWellFormed()) return key;
    const hash = createHash('sha256').update(this.#quoted(key)).digest('hex');
    const end = Math.max(
      this.#prefix.length,
      Math.min(this.#prefix.length + KEPT_BYTES_MAX, bytesMax - HASH_BYTES),
    );
    return Buffer.concat([Buffer.from(key).subarray(0, end), Buffer.of(HASHED), Buffer.from(hash)]);
  }

  change(change: Change<string>, keyBytesMax: number): Change<string> {
    const original = change.key as string;
    const key = this.key(original, keyBytesMax);
    if (key === original) return change;
    const value = change.value === undefined ? undefined : `${this.#quoted(original)}\n${change.value}`;
    return { ...change, key, value };
  }

  value(storedKey: Uint8Array, stored: Uint8Array): string {
    return decoder.decode(this.#isHashed(storedKey) ? stored.subarray(stored.indexOf(NEWLINE) + 1) : stored);
  }

  /** Returns the key without the prefix, and the value. */
  entry({ key: text, keyBytes: storedKey }: KeyInfo, stored: Uint8Array): [key: string, value: string] {
    const key: string = this.#isHashed(storedKey)
      ? JSON.parse(decoder.decode(stored.subarray(0, stored.indexOf(NEWLINE))))
      : text.slice(this.#prefix.length);
    return [key, this.value(storedKey, stored)];
  }

  #isHashed(storedKey: Uint8Array): boolean {
    return storedKey.length >= HASH_BYTES && storedKey[storedKey.length - HASH_BYTES] === HASHED;
  }

  #quoted(key: string): string {
    return JSON.stringify(key.slice(this.#prefix.length));
  }
}
