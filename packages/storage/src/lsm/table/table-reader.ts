import { CorruptionError, type Scratch } from '@flotilla/base';
import type { BlockPlace, ReadableFile, TableFiles } from '../ports.ts';
import { BlockIndex } from './block-index.ts';
import { FILTER_LINE_BYTES, filterHash, mayContain } from './bloom-filter.ts';
import { type CacheEntry, ClockCache } from './clock-cache.ts';
import { isIntactBlock, malformed, type TableInfo } from './format.ts';
import { type RetryRead, retryAtOnce } from './read-retries.ts';

/** The objects and table slots of a cached block. */
const CACHED_OVERHEAD_BYTES = 512;
/** A larger block holds one large value, and would evict many others. */
const CACHED_BLOCK_BYTES_MAX = 32 * 1024;

export interface ReaderLimits {
  /** For footers, indexes and filters. Separate, so that scans do not evict them. */
  readonly indexCacheBytes: number;
  readonly blockCacheBytes: number;
  readonly openFilesMax: number;
}

interface Shared {
  readonly files: Pick<TableFiles, 'open'>;
  readonly retry: RetryRead;
  readonly indexes: ClockCache;
  readonly blocks: ClockCache;
  readonly openFiles: ClockCache;
}

interface Cached<T> extends CacheEntry {
  readonly value: T;
}

/** The readers of a store's tables, which share bounded caches. */
export class TableReaders {
  readonly #shared: Shared;
  readonly #readers = new Map<number, TableReader>();
  #fileOwners: TableReaders | undefined;

  constructor(files: Pick<TableFiles, 'open'>, limits: ReaderLimits, retry: RetryRead = retryAtOnce) {
    this.#shared = {
      files,
      retry,
      indexes: new ClockCache(limits.indexCacheBytes),
      blocks: new ClockCache(limits.blockCacheBytes),
      openFiles: new ClockCache(limits.openFilesMax),
    };
  }

  of(info: TableInfo): TableReader {
    let reader = this.#readers.get(info.number);
    if (reader === undefined) {
      reader = new TableReader(info, this.#shared, this.#fileOwners?.of(info));
      this.#readers.set(info.number, reader);
    }
    return reader;
  }

  limitIndexCache(bytes: number): void {
    this.#shared.indexes.limit(bytes);
  }

  /** Readers that use the open files of these but none of their cached blocks. They need not be closed. */
  withOwnCache(indexCacheBytes: number, retry: RetryRead = this.#shared.retry): TableReaders {
    const { files } = this.#shared;
    const readers = new TableReaders(files, { indexCacheBytes, blockCacheBytes: 0, openFilesMax: 0 }, retry);
    readers.#fileOwners = this;
    return readers;
  }

  /** Closes a table's file and drops its cached blocks. */
  forget(number: number): void {
    this.#readers.get(number)?.close();
    this.#readers.delete(number);
  }

  close(): void {
    for (const number of this.#readers.keys()) this.forget(number);
  }
}

/** Returns the verified blocks of one table. A failed read is repeated by a `RetryRead`, which decides what is thrown. */
export class TableReader {
  readonly #info: TableInfo;
  readonly #shared: Shared;
  readonly #indexes = new Map<number, Cached<BlockIndex>>();
  readonly #blocks = new Map<number, Cached<Uint8Array>>();
  readonly #fileOwner: TableReader;
  #file: Cached<ReadableFile> | undefined;

  constructor(info: TableInfo, shared: Shared, fileOwner?: TableReader) {
    this.#fileOwner = fileOwner ?? this;
    this.#info = info;
    this.#shared = shared;
  }

  footer(retry: RetryRead = this.#shared.retry): BlockIndex {
    const { footerAt, bytes } = this.#info;
    return this.#index(footerAt, bytes - footerAt, retry);
  }

  section(footer: BlockIndex, at: number, retry: RetryRead = this.#shared.retry): BlockIndex {
    if (at >= footer.count) throw malformed('the footer');
    const section = this.#index(footer.offsetOf(at), footer.bytesOf(at), retry);
    const filterBytes = section.filter.length;
    if (filterBytes === 0 || filterBytes % FILTER_LINE_BYTES !== 0) throw malformed('a filter');
    return section;
  }

  /** A data block with its checksum. It may be in `scratch`; with `fillsCache`, a small one is cached instead. */
  block(section: BlockIndex, at: number, scratch: Scratch, fillsCache: boolean): Uint8Array {
    if (at >= section.count) throw malformed('an index');
    const offset = section.offsetOf(at);
    const cached = hit(this.#blocks, offset);
    if (cached !== undefined) return cached;
    const bytes = section.bytesOf(at);
    if (!fillsCache || bytes > CACHED_BLOCK_BYTES_MAX) return this.#read(scratch.take(bytes), offset);
    return keep(this.#shared.blocks, this.#blocks, offset, bytes, this.#read(new Uint8Array(bytes), offset));
  }

  /**
   * Yields each block that a lookup would read from the file, before reading it itself. Returns whether the table may
   * have the key.
   */
  *uncachedBlocksOf(key: Uint8Array): Generator<BlockPlace, boolean> {
    const { number, footerAt, bytes } = this.#info;
    if (!this.#indexes.has(footerAt)) yield { number, offset: footerAt, bytes: bytes - footerAt };
    const footer = this.footer(retryAtOnce);
    const sectionAt = footer.find(key, false);
    if (sectionAt === footer.count) return false;
    if (!this.#indexes.has(footer.offsetOf(sectionAt)))
      yield { number, offset: footer.offsetOf(sectionAt), bytes: footer.bytesOf(sectionAt) };
    const section = this.section(footer, sectionAt, retryAtOnce);
    const at = section.find(key, false);
    if (at === section.count || !mayContain(section.filter, filterHash(key, key.length))) return false;
    if (!this.#blocks.has(section.offsetOf(at)))
      yield { number, offset: section.offsetOf(at), bytes: section.bytesOf(at) };
    return true;
  }

  /** Where the block that covers `key` begins, or the end of the blocks. */
  offsetOf(key: Uint8Array): number {
    const footer = this.footer(retryAtOnce);
    const at = footer.find(key, false);
    if (at === footer.count) return this.#info.footerAt;
    const section = this.section(footer, at, retryAtOnce);
    return section.offsetOf(Math.min(section.find(key, false), section.count - 1));
  }

  close(): void {
    for (const entry of this.#indexes.values()) this.#shared.indexes.remove(entry);
    for (const entry of this.#blocks.values()) this.#shared.blocks.remove(entry);
    this.#closeFile();
  }

  #closeFile(): void {
    if (this.#file !== undefined) this.#shared.openFiles.remove(this.#file);
  }

  #index(offset: number, bytes: number, retry: RetryRead): BlockIndex {
    const cached = hit(this.#indexes, offset);
    if (cached !== undefined) return cached;
    const index = new BlockIndex(this.#read(new Uint8Array(bytes), offset, retry), offset);
    return keep(this.#shared.indexes, this.#indexes, offset, bytes, index);
  }

  #read(into: Uint8Array, offset: number, retry: RetryRead = this.#shared.retry): Uint8Array {
    try {
      this.#readOnce(into, offset);
    } catch {
      this.#readAgain(into, offset, retry);
    }
    return into;
  }

  /** Each attempt opens the file again, because the descriptor may be stale and what was read ahead may be wrong. */
  #readAgain(into: Uint8Array, offset: number, retry: RetryRead): void {
    const read = (): void => {
      this.#fileOwner.#closeFile();
      this.#readOnce(into, offset);
    };
    retry(read, this.#info, offset);
  }

  #readOnce(into: Uint8Array, offset: number): void {
    let bytes: number;
    try {
      bytes = this.#fileOwner.#open().read(into, offset);
    } catch (cause) {
      const isMissing = (cause as NodeJS.ErrnoException).code === 'ENOENT';
      throw isMissing ? new CorruptionError('its file is missing') : cause;
    }
    if (bytes < into.length)
      throw new CorruptionError(`the block at ${offset} lies beyond the end of the file`);
    if (!isIntactBlock(into, this.#info, offset))
      throw new CorruptionError(`the block at ${offset} has a wrong checksum`);
  }

  #open(): ReadableFile {
    if (this.#file === undefined) {
      const value = this.#shared.files.open(this.#info.number);
      const evict = (): void => {
        this.#file = undefined;
        value.close();
      };
      this.#file = { value, cost: 1, isUsed: true, evict };
      this.#shared.openFiles.add(this.#file);
    }
    this.#file.isUsed = true;
    return this.#file.value;
  }
}

function hit<T>(byOffset: ReadonlyMap<number, Cached<T>>, offset: number): T | undefined {
  const entry = byOffset.get(offset);
  if (entry === undefined) return undefined;
  entry.isUsed = true;
  return entry.value;
}

function keep<T>(
  cache: ClockCache,
  byOffset: Map<number, Cached<T>>,
  offset: number,
  bytes: number,
  value: T,
): T {
  const entry = {
    value,
    cost: bytes + CACHED_OVERHEAD_BYTES,
    isUsed: true,
    evict: () => byOffset.delete(offset),
  };
  cache.add(entry);
  byOffset.set(offset, entry);
  return value;
}
