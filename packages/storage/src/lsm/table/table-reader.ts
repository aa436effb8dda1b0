import { CorruptionError, type Scratch } from '@flotilla/base';
import { failureOf } from '../../read-errors/wait-for-read.ts';
import type { BlockRead, ReadableFile, TableFiles } from '../ports.ts';
import { contentsOf } from './block.ts';
import { BlockIndex } from './block-index.ts';
import { FILTER_LINE_BYTES } from './bloom-filter.ts';
import { type CacheEntry, ClockCache } from './clock-cache.ts';
import { type TableEntry, valueBlockOf } from './entries.ts';
import { type BlockPlace, isIntactBlock, malformed, type TableFormat, type TableInfo } from './format.ts';
import { type RetryRead, retryAtOnce } from './read-retries.ts';

/** The objects and table slots of a cached block. */
const CACHED_OVERHEAD_BYTES = 512;
/** A larger block holds one large value, and would evict many others. */
const CACHED_BLOCK_BYTES_MAX = 32 * 1024;

/** About what a compressed data block holds. */
const DATA_BLOCK_BYTES = 4_096;

/** Thrown in place of a read during `withoutReading`. */
export const NOT_CACHED: Error = new Error('the block is not cached');

export interface MissingBlock extends BlockPlace {
  readonly reader: TableReader;
  readonly isIndex: boolean;
  /** About what it will take in the block cache. An index counts for half, because its own cache is at least twice as large. */
  readonly cachedBytes: number;
}

export interface ReaderLimits {
  /** For footers, indexes and filters. Separate, so that scans do not evict them. */
  readonly indexCacheBytes: number;
  readonly blockCacheBytes: number;
  readonly openFilesMax: number;
}

interface Shared {
  readonly files: Pick<TableFiles, 'open'>;
  retry: RetryRead;
  onMiss: ((block: MissingBlock) => void) | undefined;
  readBytes: number;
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
      onMiss: undefined,
      readBytes: 0,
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

  get readBytes(): number {
    return this.#shared.readBytes;
  }

  /** Runs `work` on the cached blocks alone. */
  withoutReading<T>(onMiss: (block: MissingBlock) => void, work: () => T): T {
    this.#shared.onMiss = onMiss;
    try {
      return work();
    } finally {
      this.#shared.onMiss = undefined;
    }
  }

  /** Returns undefined if `work` needs a block that is not cached. */
  unlessUncached<T>(work: () => T): T | undefined {
    let misses = 0;
    try {
      const result = this.withoutReading(() => misses++, work);
      return misses === 0 ? result : undefined;
    } catch (error) {
      if (error !== NOT_CACHED) throw error;
      return undefined;
    }
  }

  /** Runs reads whose result is only an estimate. Returns undefined at once if one fails. */
  unlessUnreadable<T>(work: () => T): T | undefined {
    const { retry } = this.#shared;
    this.#shared.retry = retryAtOnce;
    try {
      return work();
    } catch (error) {
      if (error instanceof CorruptionError || (error as NodeJS.ErrnoException).syscall !== undefined)
        return undefined;
      throw error;
    } finally {
      this.#shared.retry = retry;
    }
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
  #isClosed = false;

  constructor(info: TableInfo, shared: Shared, fileOwner?: TableReader) {
    this.#fileOwner = fileOwner ?? this;
    this.#info = info;
    this.#shared = shared;
  }

  get format(): TableFormat {
    return this.#info.format;
  }

  footer(): BlockIndex {
    const { footerAt, bytes } = this.#info;
    return this.#index(footerAt, bytes - footerAt);
  }

  section(footer: BlockIndex, at: number): BlockIndex {
    if (at >= footer.count) throw malformed('the footer');
    const section = this.#index(footer.offsetOf(at), footer.bytesOf(at));
    const filterBytes = section.filter.length;
    if (filterBytes === 0 || filterBytes % FILTER_LINE_BYTES !== 0) throw malformed('a filter');
    return section;
  }

  /** The entries of a data block. They may be in `scratch`; with `fillsCache`, a small block is cached instead. */
  block(section: BlockIndex, at: number, scratch: Scratch, fillsCache: boolean): Uint8Array {
    if (at >= section.count) throw malformed('an index');
    const offset = section.offsetOf(at);
    const cached = hit(this.#blocks, offset);
    if (cached !== undefined) return cached;
    if (this.reportsMiss(section, at)) throw NOT_CACHED;
    const bytes = section.bytesOf(at);
    if (fillsCache && bytes <= CACHED_BLOCK_BYTES_MAX)
      return this.#keepBlock(this.#read(new Uint8Array(bytes), offset), offset);
    return contentsOf(this.#read(scratch.take(bytes), offset), this.format);
  }

  /** The separate value of an entry, which may be in `scratch`. Undefined only during `withoutReading`. */
  value(entry: TableEntry, scratch: Scratch): Uint8Array | undefined {
    const { offset, bytes } = this.#placeOf(entry);
    const cached = hit(this.#blocks, offset);
    if (cached === undefined && this.#reportsMiss(offset, bytes, false, entry.valueLength)) return undefined;
    const value = cached ?? contentsOf(this.valueBlock(entry, scratch), this.format);
    if (value.length !== entry.valueLength) throw malformed('a value');
    return value;
  }

  /** The block of a separate value as it is stored. */
  valueBlock(entry: TableEntry, scratch: Scratch): Uint8Array {
    const { offset, bytes } = this.#placeOf(entry);
    return this.#read(scratch.take(bytes), offset);
  }

  /** During `withoutReading`, reports a data block that is not cached and returns true. */
  reportsMiss(section: BlockIndex, at: number): boolean {
    if (this.#shared.onMiss === undefined || at >= section.count) return false;
    const offset = section.offsetOf(at);
    const bytes = section.bytesOf(at);
    return (
      !this.#blocks.has(offset) && this.#reportsMiss(offset, bytes, false, Math.max(bytes, DATA_BLOCK_BYTES))
    );
  }

  /**
   * Prepares the read of a missing block. It closes no other file to open this one, because loads may be using them
   * all.
   */
  readOf({ offset, bytes }: MissingBlock): BlockRead {
    try {
      if (!this.#shared.openFiles.isFull) this.#open();
    } catch {
      // The lookup reports it.
    }
    this.#shared.readBytes += bytes;
    return { table: this.#info.number, file: this.#file?.value, offset, into: new Uint8Array(bytes) };
  }

  /** Caches a loaded block if it is still needed. Returns false if it is not intact. */
  accept({ offset, isIndex }: MissingBlock, block: Uint8Array): boolean {
    if (this.#isClosed || (isIndex ? this.#indexes : this.#blocks).has(offset)) return true;
    if (!isIntactBlock(block, this.#info, offset)) return false;
    return (
      failureOf(() => void (isIndex ? this.#keepIndex(block, offset) : this.#keepBlock(block, offset))) ===
      undefined
    );
  }

  /** Where the block that covers `key` and its values begin, or the end of the blocks. */
  offsetOf(key: Uint8Array): number {
    const footer = this.footer();
    const sectionAt = footer.find(key, false);
    if (sectionAt === footer.count) return this.#info.footerAt;
    const section = this.section(footer, sectionAt);
    const at = section.find(key, false);
    if (at > 0) return section.endOf(at - 1);
    return sectionAt === 0 ? 0 : footer.endOf(sectionAt - 1);
  }

  close(): void {
    this.#isClosed = true;
    for (const entry of this.#indexes.values()) this.#shared.indexes.remove(entry);
    for (const entry of this.#blocks.values()) this.#shared.blocks.remove(entry);
    this.#closeFile();
  }

  #closeFile(): void {
    if (this.#file !== undefined) this.#shared.openFiles.remove(this.#file);
  }

  #placeOf(entry: TableEntry): BlockPlace {
    const place = valueBlockOf(entry);
    if (place.offset + place.bytes > this.#info.footerAt) throw malformed('the handle of a value');
    return place;
  }

  #reportsMiss(offset: number, bytes: number, isIndex: boolean, cachedBytes: number): boolean {
    this.#shared.onMiss?.({ reader: this, offset, bytes, isIndex, cachedBytes });
    return this.#shared.onMiss !== undefined;
  }

  #index(offset: number, bytes: number): BlockIndex {
    const cached = hit(this.#indexes, offset);
    if (cached !== undefined) return cached;
    if (this.#reportsMiss(offset, bytes, true, bytes / 2)) throw NOT_CACHED;
    return this.#keepIndex(this.#read(new Uint8Array(bytes), offset), offset);
  }

  #keepIndex(block: Uint8Array, offset: number): BlockIndex {
    const contents = contentsOf(block, this.format);
    return keep(
      this.#shared.indexes,
      this.#indexes,
      offset,
      contents.length,
      new BlockIndex(contents, offset),
    );
  }

  #keepBlock(block: Uint8Array, offset: number): Uint8Array {
    const contents = contentsOf(block, this.format);
    return keep(this.#shared.blocks, this.#blocks, offset, contents.length, contents);
  }

  #read(into: Uint8Array, offset: number): Uint8Array {
    this.#shared.readBytes += into.length;
    try {
      this.#readOnce(into, offset);
    } catch {
      this.#readAgain(into, offset);
    }
    return into;
  }

  /**
   * Repeats a failed read. Each attempt opens the file again, because the descriptor may be stale and what was read
   * ahead may be wrong.
   */
  #readAgain(into: Uint8Array, offset: number): void {
    const read = (): void => {
      this.#fileOwner.#closeFile();
      this.#readOnce(into, offset);
    };
    this.#shared.retry(read, this.#info, offset);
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
