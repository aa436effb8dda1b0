import { assert } from './assert.ts';
import { viewOf } from './byte-view.ts';
import { EMPTY_BYTES, utf8Decode, utf8EncodeInto } from './bytes.ts';
import { DecodeError } from './errors.ts';
import { putU32, putU53, u32At, u53At } from './integers.ts';

/**
 * Little-endian binary writer and reader for data-path messages and stored records. The writer grows as
 * needed. The reader checks every length before it reads or allocates, and throws only {@link DecodeError}.
 * 64-bit counters are encoded as `u53`: eight bytes, of which the value uses 53 bits.
 *
 * The reader's error messages can become part of the controller's apply results, so they must stay stable.
 */

/** Scratch space for float conversion, the only one that needs a `DataView`. */
const floatView = viewOf(new Uint8Array(8));

/** Returns at least `length` bytes. As after a reset, the writer does not clear them. */
export type Allocate = (length: number) => Uint8Array;

function allocateSeparately(length: number): Uint8Array {
  return new Uint8Array(length);
}

export class Writer {
  bytes: Uint8Array;
  length = 0;
  readonly #allocate: Allocate;

  constructor(capacity = 256, allocate: Allocate = allocateSeparately) {
    this.#allocate = allocate;
    this.bytes = allocate(capacity);
  }

  /** Reserves `count` more bytes and returns their offset. */
  reserve(count: number): number {
    const at = this.length;
    const end = at + count;
    if (end > this.bytes.length) {
      const grown = this.#allocate(Math.max(end, this.bytes.length * 2));
      grown.set(this.bytes);
      this.bytes = grown;
    }
    this.length = end;
    return at;
  }

  u8(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  u16(value: number): void {
    this.patchU16(this.reserve(2), value);
  }

  u32(value: number): void {
    const at = this.reserve(4);
    putU32(this.bytes, at, value);
  }

  u53(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, () => `not a safe count: ${value}`);
    const at = this.reserve(8);
    putU53(this.bytes, at, value);
  }

  f64(value: number): void {
    const at = this.reserve(8);
    floatView.setFloat64(0, value, true);
    for (let byte = 0; byte < 8; byte++) this.bytes[at + byte] = floatView.getUint8(byte);
  }

  bool(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  raw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.bytes.set(bytes, at);
  }

  /** Writes a u16 length and the bytes, for keys and IDs. */
  bytes16(bytes: Uint8Array): void {
    assert(bytes.length <= 0xffff, () => `${bytes.length} bytes do not fit a 16-bit length`);
    this.u16(bytes.length);
    this.raw(bytes);
  }

  /** Writes a u32 length and the bytes. */
  bytes32(bytes: Uint8Array): void {
    this.u32(bytes.length);
    this.raw(bytes);
  }

  /** Writes a u32 length and the text as UTF-8. */
  text(text: string): void {
    const lengthAt = this.reserve(4);
    const begin = this.length;
    this.reserve(text.length * 3);
    this.length = utf8EncodeInto(text, this.bytes, begin);
    putU32(this.bytes, lengthAt, this.length - begin);
  }

  patchU8(at: number, value: number): void {
    this.bytes[at] = value;
  }

  patchU16(at: number, value: number): void {
    this.bytes[at] = value;
    this.bytes[at + 1] = value >>> 8;
  }

  patchU32(at: number, value: number): void {
    putU32(this.bytes, at, value);
  }

  patchU53(at: number, value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, () => `not a safe count: ${value}`);
    putU53(this.bytes, at, value);
  }

  /** Returns a copy of the output; the writer may be reset and reused. */
  finish(): Uint8Array {
    return this.bytes.slice(0, this.length);
  }

  /** Returns the output without copying; the writer gives up its buffer and is left empty. */
  take(): Uint8Array {
    const taken = this.bytes.subarray(0, this.length);
    this.bytes = EMPTY_BYTES;
    this.length = 0;
    return taken;
  }

  reset(): void {
    this.length = 0;
  }
}

export class Reader {
  readonly bytes: Uint8Array;
  at: number;
  readonly end: number;

  constructor(bytes: Uint8Array, at = 0, end: number = bytes.length) {
    assert(at >= 0 && at <= end && end <= bytes.length, 'a reader needs a range inside its bytes');
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  get remaining(): number {
    return this.end - this.at;
  }

  #take(count: number): number {
    const at = this.at;
    if (count > this.end - at) {
      throw new DecodeError(`${count} bytes wanted at offset ${at}, ${this.end - at} are left`, {
        at,
        count,
      });
    }
    this.at = at + count;
    return at;
  }

  u8(): number {
    return this.bytes[this.#take(1)] as number;
  }

  u16(): number {
    const at = this.#take(2);
    return (this.bytes[at] as number) | ((this.bytes[at + 1] as number) << 8);
  }

  u32(): number {
    return u32At(this.bytes, this.#take(4));
  }

  u53(): number {
    const at = this.#take(8);
    const high = u32At(this.bytes, at + 4);
    if (high > 0x1f_ffff) throw new DecodeError(`the number at offset ${at} is above 2^53-1`, { at });
    return u53At(this.bytes, at);
  }

  f64(): number {
    const at = this.#take(8);
    for (let byte = 0; byte < 8; byte++) floatView.setUint8(byte, this.bytes[at + byte] as number);
    return floatView.getFloat64(0, true);
  }

  bool(): boolean {
    const at = this.at;
    const value = this.u8();
    if (value > 1) throw new DecodeError(`${value} at offset ${at} is neither 0 nor 1`, { at });
    return value === 1;
  }

  /** A view of the next bytes, not a copy. */
  raw(count: number): Uint8Array {
    const at = this.#take(count);
    return count === 0 ? EMPTY_BYTES : this.bytes.subarray(at, at + count);
  }

  bytes16(max: number): Uint8Array {
    const length = this.u16();
    if (length > max)
      throw new DecodeError(`${length} bytes where at most ${max} may stand`, { length, max });
    return this.raw(length);
  }

  bytes32(max: number): Uint8Array {
    const length = this.u32();
    if (length > max)
      throw new DecodeError(`${length} bytes where at most ${max} may stand`, { length, max });
    return this.raw(length);
  }

  text(max: number): string {
    return utf8Decode(this.bytes32(max));
  }

  /** Reads a list length, checking it against `max` and, at `bytesMin` per item, the remaining input. */
  count(max: number, bytesMin: number): number {
    return this.checkCount(this.u32(), max, bytesMin);
  }

  /** Like {@link count}, for a length that has been read. */
  checkCount(count: number, max: number, bytesMin: number): number {
    if (count > max || count * bytesMin > this.remaining) {
      throw new DecodeError(`a list of ${count} does not fit (limit ${max}, ${this.remaining} bytes left)`, {
        count,
      });
    }
    return count;
  }

  skip(count: number): void {
    this.#take(count);
  }

  /** Rejects trailing bytes, which indicate an unknown format. */
  expectEnd(): void {
    if (this.at !== this.end) {
      throw new DecodeError(`${this.end - this.at} bytes too many at offset ${this.at}`, { at: this.at });
    }
  }
}
