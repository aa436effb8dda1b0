/**
 * Integer fields of stored items, little-endian unless noted. Uses byte arithmetic, because creating a
 * `DataView` per item would cost more than processing the item.
 */

import { u32At } from '@flotilla/base';

export function getU16(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
}

export function setU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
}

const TOP_OF_U53 = 0x1f_ffff;

/** Returns whether eight bytes are available at `at` and hold a safe integer. */
export function isU53(bytes: Uint8Array, at: number): boolean {
  return at + 8 <= bytes.length && u32At(bytes, at + 4) <= TOP_OF_U53;
}

/** Reads an eight-byte big-endian integer, whose byte order matches its numeric order. */
export function getOrdered(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let offset = 0; offset < 8; offset++) value = value * 256 + (bytes[at + offset] as number);
  return value;
}

export function setOrdered(bytes: Uint8Array, at: number, value: number): void {
  let rest = value;
  for (let offset = 7; offset >= 0; offset--) {
    bytes[at + offset] = rest % 256;
    rest = Math.floor(rest / 256);
  }
}
