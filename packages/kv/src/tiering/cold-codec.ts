import { must } from '@flotilla/base';
import type { Compressor, Hasher } from '@flotilla/ports';
import { tryDecode } from '../try-decode.ts';
import { type ColdValue, isColdValue } from './stub.ts';

/** Each value of an object is compressed separately, so one range is enough to read it. */

const LEVEL = 3;
/** A smaller gain is not worth a decompression in every read. */
const COMPRESSED_SHARE_MAX = 7 / 8;
/** A call of the compressor has a fixed cost, which is about that of this many bytes. */
const CALL_BYTES = 4_096;

/** The work of compressing or decompressing a value, in bytes. */
export function compressionWork(length: number): number {
  return Math.max(length, CALL_BYTES);
}

/** Returns undefined if the value should be stored raw. */
export function compressColdValue(compressor: Compressor, value: Uint8Array): Uint8Array | undefined {
  const compressed = compressor.compress(value, LEVEL);
  return compressed.length <= COMPRESSED_SHARE_MAX * value.length ? compressed : undefined;
}

/** The length of the value's range in its object. */
export function storedLength({ compressedLength, length }: ColdValue): number {
  return compressedLength ?? length;
}

/** Returns the verified value, or undefined if the bytes of its range are corrupt. A raw value needs no compressor. */
export function decodeColdValue(
  hasher: Hasher,
  compressor: Compressor | undefined,
  cold: ColdValue,
  stored: Uint8Array,
): Uint8Array | undefined {
  const value =
    cold.compressedLength === undefined
      ? stored
      : tryDecode(() => must(compressor, 'a compressor').decompress(stored, cold.length));
  return value !== undefined && isColdValue(hasher, cold, value) ? value : undefined;
}
