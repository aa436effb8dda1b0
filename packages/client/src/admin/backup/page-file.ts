import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { brotliCompress, brotliDecompress, brotliDecompressSync, constants } from 'node:zlib';
import {
  compareBytes,
  DecodeError,
  EMPTY_BYTES,
  plainBytes,
  Reader,
  startsWithBytes,
  u32At,
  Writer,
} from '@flotilla/base';
import { type BackupPage, limits, readBackupPage, readFirstBackupKey, writeBackupPage } from '@flotilla/wire';
import { corruptFile, isNotFound } from './backup-error.ts';
import type { FileSummary } from './manifest.ts';
import type { BackupStore } from './ports.ts';
import { readFile, writeFile } from './store-io.ts';

/**
 * The data files of a backup. Compression runs in the thread pool.
 *
 *   file:   blocks
 *   block:  length u32 · one or more pages, compressed together with Brotli
 */

/** A block ends with the page that reaches this size. */
const BLOCK_BYTES = 128 * 1024;
/** Before and after compression. A page always fits a client frame. */
const BLOCK_BYTES_MAX = limits.clientFrameBytes + 2 * BLOCK_BYTES;
const LENGTH_BYTES = 4;
const QUALITY = 1;
/** The start of a compressed block that holds its code tables and a key of any length. */
const BLOCK_HEAD_BYTES = 2 * limits.keyBytes;

const compress = promisify(brotliCompress);
const decompress = promisify(brotliDecompress);

export async function encodeBlock(pages: Uint8Array): Promise<Uint8Array> {
  const params = { [constants.BROTLI_PARAM_QUALITY]: QUALITY };
  const compressed = await compress(pages, { params, chunkSize: BLOCK_BYTES });
  const block = new Writer(LENGTH_BYTES + compressed.length);
  block.bytes32(compressed);
  return block.take();
}

async function* encodeBlocks(
  pages: AsyncIterable<BackupPage> | Iterable<BackupPage>,
): AsyncGenerator<Uint8Array> {
  const pending = new Writer();
  for await (const page of pages) {
    writeBackupPage(pending, page);
    if (pending.length < BLOCK_BYTES) continue;
    yield await encodeBlock(pending.bytes.subarray(0, pending.length));
    pending.reset();
  }
  if (pending.length > 0) yield await encodeBlock(pending.take());
}

export async function writePageFile(
  store: BackupStore,
  name: string,
  pages: AsyncIterable<BackupPage> | Iterable<BackupPage>,
): Promise<FileSummary> {
  const hash = createHash('sha256');
  let bytes = 0;
  let isConsumed = false;
  async function* blocks(): AsyncGenerator<Uint8Array> {
    for await (const block of encodeBlocks(pages)) {
      hash.update(block);
      bytes += block.length;
      yield block;
    }
    isConsumed = true;
  }
  await writeFile(store, name, blocks());
  if (!isConsumed) throw corruptFile(name, 'the backup store reported success before it had read all data');
  return { bytes, sha256: hash.digest('hex') };
}

async function* checkedChunks(
  store: BackupStore,
  name: string,
  file: FileSummary,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  let bytes = 0;
  try {
    for await (const chunk of readFile(store, name)) {
      bytes += chunk.length;
      if (bytes > file.bytes) throw corruptFile(name, `it is longer than ${file.bytes} bytes`);
      hash.update(chunk);
      yield chunk;
    }
  } catch (error) {
    throw isNotFound(error) ? corruptFile(name, 'it is missing') : error;
  }
  if (bytes < file.bytes) throw corruptFile(name, `it has ${bytes} of ${file.bytes} bytes`);
  if (hash.digest('hex') !== file.sha256) throw corruptFile(name, 'its checksum does not match');
}

/** Yields the compressed contents of each block, valid until the next one is requested. */
export async function* splitBlocks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const block = new Writer();
  let wanted = LENGTH_BYTES;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const part = chunk.subarray(at, at + wanted - block.length);
      block.raw(part);
      at += part.length;
      if (block.length < wanted) break;
      if (wanted === LENGTH_BYTES) {
        const length = u32At(block.bytes, 0);
        if (length === 0 || length > BLOCK_BYTES_MAX) throw new DecodeError(`a block has length ${length}`);
        wanted += length;
      } else {
        yield block.bytes.subarray(LENGTH_BYTES, wanted);
        block.reset();
        wanted = LENGTH_BYTES;
      }
    }
  }
  if (block.length > 0) throw new DecodeError('it ends within a block');
}

export async function decodeBlock(block: Uint8Array): Promise<Uint8Array> {
  try {
    return plainBytes(await decompress(block, { maxOutputLength: BLOCK_BYTES_MAX, chunkSize: BLOCK_BYTES }));
  } catch (cause) {
    throw new DecodeError('a block cannot be decompressed', {}, { cause });
  }
}

/** Returns the first key of a block, if its first bytes reveal it. Decoding the whole block reports any corruption. */
function firstKeyOf(block: Uint8Array): Uint8Array | undefined {
  const options = { finishFlush: constants.BROTLI_OPERATION_FLUSH, maxOutputLength: BLOCK_BYTES_MAX };
  try {
    const head = brotliDecompressSync(block.subarray(0, BLOCK_HEAD_BYTES), options);
    return readFirstBackupKey(new Reader(plainBytes(head)));
  } catch {
    return undefined;
  }
}

/** Yields the blocks of a sorted file that may hold keys with one of the prefixes. It consumes all blocks, for the checksum. */
async function* blocksWith(
  prefixes: readonly Uint8Array[],
  blocks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  // Only the next block shows where the keys of a block end.
  const held = new Writer();
  let open = prefixes;
  for await (const block of blocks) {
    if (open.length === 0) continue;
    const key = firstKeyOf(block);
    const isHeldBefore = (prefix: Uint8Array): boolean => key !== undefined && compareBytes(key, prefix) <= 0;
    if (held.length > 0 && !open.every(isHeldBefore)) yield held.bytes.subarray(0, held.length);
    held.reset();
    open = open.filter((prefix) => key === undefined || isHeldBefore(prefix) || startsWithBytes(key, prefix));
    if (open.length > 0) held.raw(block);
  }
  if (held.length > 0) yield held.bytes.subarray(0, held.length);
}

/**
 * Yields the pages of a backup file. The file's checksum is checked after its last page. `prefixes` select from a file of
 * sorted records.
 */
export async function* readPageFile(
  store: BackupStore,
  name: string,
  file: FileSummary,
  prefixes: readonly Uint8Array[] = [EMPTY_BYTES],
): AsyncGenerator<BackupPage> {
  const isWhole = prefixes.some(({ length }) => length === 0);
  const blocks = splitBlocks(checkedChunks(store, name, file));
  try {
    for await (const block of isWhole ? blocks : blocksWith(prefixes, blocks)) {
      const pages = new Reader(await decodeBlock(block));
      while (pages.remaining > 0) {
        const page = readBackupPage(pages);
        yield isWhole
          ? page
          : {
              ...page,
              records: page.records.filter(({ key }) =>
                prefixes.some((prefix) => startsWithBytes(key, prefix)),
              ),
            };
      }
    }
  } catch (error) {
    throw error instanceof DecodeError ? corruptFile(name, error.message) : error;
  }
}
