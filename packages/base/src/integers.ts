/**
 * Integer encoding, byte by byte. A `DataView` would dominate the cost: V8 keeps small arrays on its heap and
 * moves them off-heap as soon as their `buffer` is accessed.
 */

const TWO_32 = 0x1_0000_0000;

/** Reads a little-endian u32, the byte order of the wire. */
export function u32At(bytes: Uint8Array, at: number): number {
  return i32At(bytes, at) >>> 0;
}

/** The same bits as a signed number, for arithmetic modulo 2^32. */
export function i32At(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] as number) |
    ((bytes[at + 1] as number) << 8) |
    ((bytes[at + 2] as number) << 16) |
    ((bytes[at + 3] as number) << 24)
  );
}

export function putU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** Writes eight bytes. The value must be a non-negative safe integer. */
export function putU53(bytes: Uint8Array, at: number, value: number): void {
  putU32(bytes, at, value >>> 0);
  putU32(bytes, at + 4, Math.floor(value / TWO_32));
}

/**
 * Unoptimized code returns any product with 2^32 as a boxed number, even 0. Each field that received such an index or term
 * would change its representation, and V8 would discard the code that it has compiled for the former one.
 */
function fromHalves(high: number, low: number): number {
  return high === 0 ? low : high * TWO_32 + low;
}

/** Reads eight bytes without a range check. */
export function u53At(bytes: Uint8Array, at: number): number {
  return fromHalves(u32At(bytes, at + 4), u32At(bytes, at));
}

/** Reads a big-endian u32, the byte order in which keys sort numerically. */
export function u32BigAt(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)) >>>
    0
  );
}

/** Reads eight bytes without a range check; for internal keys only. */
export function u64BigAt(bytes: Uint8Array, at: number): number {
  return fromHalves(u32BigAt(bytes, at), u32BigAt(bytes, at + 4));
}

export function putU32Big(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function putU53Big(bytes: Uint8Array, at: number, value: number): void {
  putU32Big(bytes, at, Math.floor(value / TWO_32));
  putU32Big(bytes, at + 4, value >>> 0);
}
