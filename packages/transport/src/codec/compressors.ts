import zlib from 'node:zlib';
import { DecodeError, plainBytes } from '@flotilla/base';
import type { Compressor } from '@flotilla/ports';

export class ZstdCompressor implements Compressor {
  compress(bytes: Uint8Array, level: number): Uint8Array {
    const params = { [zlib.constants.ZSTD_c_compressionLevel]: level };
    return plainBytes(zlib.zstdCompressSync(bytes, { params }));
  }

  decompress(bytes: Uint8Array, rawLength: number): Uint8Array {
    let raw: Uint8Array;
    try {
      raw = zlib.zstdDecompressSync(bytes, { maxOutputLength: Math.max(1, rawLength) });
    } catch (cause) {
      throw new DecodeError(`cannot decompress ${bytes.length} bytes to ${rawLength}`, {}, { cause });
    }
    return checkLength(plainBytes(raw), rawLength);
  }
}

/** Deterministic run-length encoding as (count, byte) pairs, for simulations. */
export class RunLengthCompressor implements Compressor {
  #out = new Uint8Array(4_096);

  compress(bytes: Uint8Array): Uint8Array {
    if (this.#out.length < 2 * bytes.length) this.#out = new Uint8Array(4 * bytes.length);
    const out = this.#out;
    let end = 0;
    for (let at = 0; at < bytes.length;) {
      const byte = bytes[at] as number;
      let count = 1;
      while (count < 255 && bytes[at + count] === byte) count++;
      out[end++] = count;
      out[end++] = byte;
      at += count;
    }
    return out.slice(0, end);
  }

  decompress(bytes: Uint8Array, rawLength: number): Uint8Array {
    const raw = new Uint8Array(rawLength);
    let end = 0;
    for (let at = 0; at + 1 < bytes.length; at += 2) {
      const count = bytes[at] as number;
      if (end + count > rawLength)
        throw new DecodeError(`a compressed message expands to more than ${rawLength} bytes`);
      raw.fill(bytes[at + 1] as number, end, end + count);
      end += count;
    }
    return checkLength(raw.subarray(0, end), rawLength);
  }
}

function checkLength(raw: Uint8Array, rawLength: number): Uint8Array {
  if (raw.length === rawLength) return raw;
  throw new DecodeError(`decompressed ${raw.length} bytes, expected ${rawLength}`);
}
