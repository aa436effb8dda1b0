/**
 * The entries of a data block. Each key is stored as its difference from the previous one:
 *
 *     shared bytes | suffix bytes | value bytes + 1, or 0 for a tombstone | suffix | value
 *
 * The three lengths are unsigned LEB128 numbers.
 */
import { EMPTY_BYTES } from '@flotilla/base';
import { keyBytesMax } from '../../limits.ts';
import { sharedBytes } from '../keys.ts';
import { malformed } from './format.ts';

/** The `valueLength` of a deleted key. */
export const TOMBSTONE = -1;
const LENGTH_BYTES_MAX = 4;
export const ENTRY_HEADER_BYTES_MAX: number = 3 * LENGTH_BYTES_MAX;

/** An entry in borrowed memory. Offsets take the place of views, which would cost more than copying a small entry. */
export interface TableEntry {
  /** The key is at the start of this array. */
  readonly key: Uint8Array;
  readonly keyLength: number;
  readonly bytes: Uint8Array;
  readonly valueAt: number;
  readonly valueLength: number;
}

export function valueOfEntry({ bytes, valueAt, valueLength }: TableEntry): Uint8Array | undefined {
  return valueLength === TOMBSTONE ? undefined : bytes.subarray(valueAt, valueAt + valueLength);
}

/** Writes an entry at `offset`, where there must be room for it, and returns its end. */
export function putEntry(
  into: Uint8Array,
  offset: number,
  key: Uint8Array,
  keyLength: number,
  shared: number,
  value: Uint8Array | undefined,
): number {
  let at = putLength(into, offset, shared);
  at = putLength(into, at, keyLength - shared);
  at = putLength(into, at, value === undefined ? 0 : value.length + 1);
  for (let from = shared; from < keyLength; from++) into[at++] = key[from] as number;
  if (value === undefined) return at;
  into.set(value, at);
  return at + value.length;
}

function putLength(into: Uint8Array, offset: number, length: number): number {
  let at = offset;
  let rest = length;
  for (; rest >= 0x80; rest >>>= 7) into[at++] = rest | 0x80;
  into[at] = rest;
  return at + 1;
}

/** Reads the entries of one block. Throws `CorruptionError` for lengths that do not fit. */
export class EntryCursor implements TableEntry {
  readonly key: Uint8Array = new Uint8Array(keyBytesMax);
  keyLength = 0;
  bytes: Uint8Array = EMPTY_BYTES;
  valueAt = 0;
  valueLength = 0;
  /** The position of the current entry; -1 before the first. */
  index = -1;
  #shared = 0;
  #at = 0;
  #end = 0;

  /** Moves before the first of the entries that fill `bytes` up to `end`. */
  reset(bytes: Uint8Array, end: number): void {
    this.bytes = bytes;
    this.#end = end;
    this.#at = 0;
    this.keyLength = 0;
    this.index = -1;
  }

  /** Returns false, and stays on the last entry, if there is no further one. */
  next(): boolean {
    if (this.#at === this.#end) return false;
    const { bytes, key } = this;
    const shared = this.#length();
    const keyLength = shared + this.#length();
    const valueLength = this.#length() - 1;
    let at = this.#at;
    const end = at + keyLength - shared + Math.max(0, valueLength);
    if (shared > this.keyLength || keyLength > keyBytesMax || end > this.#end) throw malformed('an entry');
    for (let to = shared; to < keyLength; to++) key[to] = bytes[at++] as number;
    this.#shared = shared;
    this.keyLength = keyLength;
    this.valueAt = at;
    this.valueLength = valueLength;
    this.#at = end;
    this.index++;
    return true;
  }

  /** Keys can be decoded only forwards, so this starts over. Returns false at the first entry. */
  previous(): boolean {
    const wanted = this.index - 1;
    this.reset(this.bytes, this.#end);
    while (this.index < wanted) this.next();
    return wanted >= 0;
  }

  /** After `reset`, moves to the first entry at or above `target`. Returns false, on the last entry, if there is none. */
  seek(target: Uint8Array): boolean {
    const { key } = this;
    let matched = 0;
    while (this.next()) {
      // The previous key was below the target at `matched`, and this one repeats that byte.
      if (this.#shared > matched) continue;
      matched = sharedBytes(key, target, this.#shared, Math.min(this.keyLength, target.length));
      if (matched === target.length) return true;
      if (matched < this.keyLength && (key[matched] as number) > (target[matched] as number)) return true;
    }
    return false;
  }

  #length(): number {
    let length = 0;
    for (let shift = 0; shift < 7 * LENGTH_BYTES_MAX && this.#at < this.#end; shift += 7) {
      const byte = this.bytes[this.#at++] as number;
      length |= (byte & 0x7f) << shift;
      if (byte < 0x80) return length;
    }
    throw malformed('the length of an entry');
  }
}
