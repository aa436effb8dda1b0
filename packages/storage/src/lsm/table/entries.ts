/**
 * The entries of a data block. Each key is stored as its difference from the previous one:
 *
 *     shared bytes | suffix bytes | value bytes + 1, or 0 for a tombstone | [former] | suffix | value
 *
 * The numbers are unsigned LEB128. `former` exists in table format 2, and is `(formerLength + 1) << 1 | isSeparate`. In place of a
 * separate value, an entry has a handle: the head of the value, and the offset u32 and the length u32 of its block.
 */
import { EMPTY_BYTES, u32At } from '@flotilla/base';
import { VALUE_HEAD_BYTES } from '@flotilla/ports';
import { keyBytesMax } from '../../limits.ts';
import { sharedBytes } from '../keys.ts';
import { type BlockPlace, malformed, TableFormat } from './format.ts';

/** The `valueLength` of a deleted key. */
export const TOMBSTONE = -1;
export const NO_FORMER = -1;
export const HANDLE_BYTES: number = VALUE_HEAD_BYTES + 8;
const LENGTH_BYTES_MAX = 4;
const FORMER_LENGTH_MAX = 2 ** 26;
export const ENTRY_HEADER_BYTES_MAX: number = 4 * LENGTH_BYTES_MAX;

interface EntryHead {
  /** The key is at the start of this array. */
  readonly key: Uint8Array;
  readonly keyLength: number;
  readonly valueLength: number;
  /**
   * The length of the key's value in the older runs. It may be an estimate, but it is `NO_FORMER` only if the key certainly
   * has no value there.
   */
  formerLength: number;
}

/** An entry in borrowed memory. Offsets take the place of views, which would cost more than copying a small entry. */
export interface TableEntry extends EntryHead {
  readonly bytes: Uint8Array;
  readonly valueAt: number;
  /** The value is in a block of its own, and `valueAt` is the position of its handle. */
  readonly isSeparate: boolean;
}

/** Whether an entry is a tombstone that hides nothing, and so need not be stored. */
export function isRedundant({ valueLength, formerLength }: EntryHead): boolean {
  return valueLength === TOMBSTONE && formerLength === NO_FORMER;
}

export function valueBlockOf({ bytes, valueAt }: TableEntry): BlockPlace {
  const at = valueAt + VALUE_HEAD_BYTES;
  return { offset: u32At(bytes, at), bytes: u32At(bytes, at + 4) };
}

/** Writes an entry up to its value at `offset`, where there must be room for it, and returns the position of the value. */
export function putEntryHead(
  into: Uint8Array,
  offset: number,
  { key, keyLength, valueLength, formerLength }: EntryHead,
  shared: number,
  isSeparate: boolean,
  format: TableFormat,
): number {
  let at = putLength(into, offset, shared);
  at = putLength(into, at, keyLength - shared);
  at = putLength(into, at, valueLength + 1);
  if (format !== TableFormat.plain)
    at = putLength(into, at, ((Math.min(formerLength, FORMER_LENGTH_MAX) + 1) << 1) | Number(isSeparate));
  for (let from = shared; from < keyLength; from++) into[at++] = key[from] as number;
  return at;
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
  formerLength: number = NO_FORMER;
  isSeparate = false;
  /** The position of the current entry; -1 before the first. */
  index = -1;
  #format: TableFormat = TableFormat.plain;
  #shared = 0;
  #at = 0;
  #end = 0;

  /** Moves before the first of the entries that fill `bytes`. */
  reset(bytes: Uint8Array, format: TableFormat): void {
    this.bytes = bytes;
    this.#format = format;
    this.#end = bytes.length;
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
    const former = this.#format === TableFormat.plain ? (Math.max(0, valueLength) + 1) << 1 : this.#length();
    const isSeparate = (former & 1) === 1;
    let at = this.#at;
    const end = at + keyLength - shared + (isSeparate ? HANDLE_BYTES : Math.max(0, valueLength));
    if (isSeparate && valueLength < VALUE_HEAD_BYTES) throw malformed('an entry');
    if (shared > this.keyLength || keyLength > keyBytesMax || end > this.#end) throw malformed('an entry');
    for (let to = shared; to < keyLength; to++) key[to] = bytes[at++] as number;
    this.#shared = shared;
    this.keyLength = keyLength;
    this.valueAt = at;
    this.valueLength = valueLength;
    this.formerLength = (former >> 1) - 1;
    this.isSeparate = isSeparate;
    this.#at = end;
    this.index++;
    return true;
  }

  /**
   * Moves to the previous entry. Keys can be decoded only forwards, so this starts over. Returns false at the first
   * entry.
   */
  previous(): boolean {
    const wanted = this.index - 1;
    this.reset(this.bytes, this.#format);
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
