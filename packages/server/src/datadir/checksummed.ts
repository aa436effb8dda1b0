import { DecodeError, Reader, Writer, Xxh64 } from '@flotilla/base';

/** The framing of small files in the data directory: checksum u64, format u8, content. */

export function encodeChecksummed(format: number, write: (out: Writer) => void): Uint8Array {
  const out = new Writer();
  out.reserve(8);
  out.u8(format);
  write(out);
  const hasher = new Xxh64();
  hasher.hash(out.bytes.subarray(8, out.length));
  out.patchU32(0, hasher.low);
  out.patchU32(4, hasher.high);
  return out.finish();
}

/** Throws `DecodeError` unless the bytes are the complete output of {@link encodeChecksummed} for that format. */
export function decodeChecksummed<T>(bytes: Uint8Array, format: number, read: (from: Reader) => T): T {
  const from = new Reader(bytes);
  const low = from.u32();
  const high = from.u32();
  const hasher = new Xxh64();
  hasher.hash(bytes.subarray(8));
  if (hasher.low !== low || hasher.high !== high) throw new DecodeError('checksum mismatch');
  const found = from.u8();
  if (found !== format) throw new DecodeError(`unknown format ${found}`);
  const content = read(from);
  from.expectEnd();
  return content;
}
