/**
 * In table format 2, a block starts with a header, and its contents may be compressed with LZ4:
 *
 *     length << 3 | kind << 1 | compressed u32 | contents | checksum u32
 *
 * A block of format 1 has only the contents and the checksum.
 */
import { createRequire } from 'node:module';
import { putU32, u32At } from '@flotilla/base';
import type Lz4 from 'lz4-napi';
import { CHECKSUM_BYTES, malformed, TableFormat } from './format.ts';

export const BlockKind = { data: 0, value: 1, index: 2 } as const;
export type BlockKind = (typeof BlockKind)[keyof typeof BlockKind];

const HEADER_BYTES = 4;
export const BLOCK_OVERHEAD_BYTES_MAX: number = HEADER_BYTES + CHECKSUM_BYTES;
const IS_COMPRESSED = 1;
/** A smaller gain is not worth the decompression at each read. */
const COMPRESSED_SHARE_MAX = 7 / 8;
/** LZ4 cannot exceed this ratio. */
const EXPANSION_MAX = 255;

let loaded: typeof Lz4 | undefined;

/** Loads the native library on first use. The test kit contains this module, but its clusters write no tables. */
export function lz4(): typeof Lz4 {
  if (loaded !== undefined) return loaded;
  const load = createRequire(import.meta.url);
  loaded = load('lz4-napi') as typeof Lz4;
  return loaded;
}

/** Writes a block at `at`, except for its checksum, and returns its end. */
export function putBlock(
  into: Uint8Array,
  at: number,
  contents: Uint8Array,
  kind: BlockKind,
  format: TableFormat,
  mayCompress = true,
): number {
  if (format === TableFormat.plain) {
    into.set(contents, at);
    return at + contents.length + CHECKSUM_BYTES;
  }
  const stored = mayCompress ? compressedIfSmaller(contents) : contents;
  const bytes = stored.length + BLOCK_OVERHEAD_BYTES_MAX;
  putU32(into, at, (bytes << 3) | (kind << 1) | (stored === contents ? 0 : IS_COMPRESSED));
  into.set(stored, at + HEADER_BYTES);
  return at + bytes;
}

function compressedIfSmaller(contents: Uint8Array): Uint8Array {
  const compressed = lz4().compressSync(Buffer.from(contents.buffer, contents.byteOffset, contents.length));
  return compressed.length <= COMPRESSED_SHARE_MAX * contents.length ? compressed : contents;
}

/** What the header at the start of `bytes` claims. */
export function headerOf(bytes: Uint8Array): { readonly bytes: number; readonly kind: number } {
  const header = u32At(bytes, 0);
  return { bytes: header >>> 3, kind: (header >>> 1) & 3 };
}

/**
 * Returns the contents of a verified block. The result is a view of it, unless it is compressed. Throws
 * `CorruptionError`.
 */
export function contentsOf(block: Uint8Array, format: TableFormat): Uint8Array {
  const end = block.length - CHECKSUM_BYTES;
  if (format === TableFormat.plain) return block.subarray(0, end);
  const stored = block.subarray(HEADER_BYTES, end);
  const contents = ((block[0] as number) & IS_COMPRESSED) === 0 ? stored : decompressed(stored);
  if (contents === undefined || contents.length === 0) throw malformed('a block');
  return contents;
}

function decompressed(stored: Uint8Array): Uint8Array | undefined {
  // The library allocates the length that the first four bytes state.
  if (u32At(stored, 0) > EXPANSION_MAX * stored.length) return undefined;
  // A failure to load must not look like corruption.
  const library = lz4();
  try {
    const { buffer, byteOffset, length } = library.uncompressSync(stored);
    // `slice` of a `Buffer` would not copy.
    return new Uint8Array(buffer, byteOffset, length);
  } catch {
    return undefined;
  }
}
