import { type BigIntStats, closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { rootAt } from '../btree/tree.ts';
import { changedWhileOpen, type DataDirectoryError } from '../datadir/errors.ts';
import { FileStatus } from '../datadir/file-status.ts';
import { MetaField, type MetaPage, readMetaPages, usedBytesOf } from './meta-pages.ts';

/**
 * Detects that another process deleted, moved, replaced or truncated an open data file. Writes and syncs to such a
 * file still succeed, but a restart would not find them. The guard never touches the memory map.
 */
export class FileGuard {
  readonly #path: string;
  readonly #fd: number;
  readonly #opened: BigIntStats;
  readonly #pageNumber = new Uint8Array(8);
  readonly #status = new FileStatus();
  #size = 0;
  #transactionId = 0;
  #usedBytes = 0;
  #isClosed = false;

  constructor(path: string) {
    this.#path = resolve(path);
    this.#fd = openSync(path, 'r');
    this.#opened = fstatSync(this.#fd, { bigint: true });
    this.checkBetweenCommits();
  }

  /** As of the last `checkBetweenCommits`. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Why the latest check was incomplete. */
  get checkError(): Error | undefined {
    return this.#status.checkError;
  }

  /** Checks that the file is still the one that was opened. It may be called at any time. A fault is permanent. */
  check(): DataDirectoryError | undefined {
    return this.#check(false);
  }

  /** Checks the file, and records the latest commit, which later checks require. LMDB must not be writing a meta page. */
  checkBetweenCommits(): DataDirectoryError | undefined {
    return this.#check(true);
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#fd);
    this.#isClosed = true;
  }

  #check(recordsCommit: boolean): DataDirectoryError | undefined {
    if (this.#isClosed) return this.#status.fault;
    return this.#status.check([
      () => this.#faultOf(this.#pathChange()),
      () => this.#faultOf(this.#sizeChange() ?? this.#contentChange(recordsCommit)),
    ]);
  }

  #pathChange(): string | undefined {
    const found = statSync(this.#path, { bigint: true, throwIfNoEntry: false });
    if (found === undefined) return fstatSync(this.#fd).nlink === 0 ? 'was deleted' : 'was moved';
    return found.ino === this.#opened.ino && found.dev === this.#opened.dev ? undefined : 'was replaced';
  }

  #sizeChange(): string | undefined {
    const { size } = fstatSync(this.#fd);
    if (size < this.#size) return `was truncated from ${this.#size} to ${size} bytes`;
    this.#size = size;
    return undefined;
  }

  /**
   * Describes a change of the file's contents by another program. Copying a backup over the file keeps its inode,
   * and often its size.
   */
  #contentChange(recordsCommit: boolean): string | undefined {
    const meta = readMetaPages(this.#fd)?.latest;
    if (meta === undefined || meta.transaction < this.#transactionId) return 'was overwritten';
    if (!recordsCommit) return this.#hasZeroedRoot(meta) ? 'was truncated or zeroed' : undefined;
    // The commit has just written its root, so reading it back would prove nothing.
    this.#transactionId = meta.transaction;
    this.#usedBytes = usedBytesOf(meta);
    return undefined;
  }

  /**
   * Whether the root page has been replaced by zeros. Preallocation in progress extends a truncated file again, with
   * zeros. An intact page starts with its own number.
   */
  #hasZeroedRoot({ view, pageBytes, lastPage }: MetaPage): boolean {
    const root = rootAt(view, MetaField.main);
    if (root > lastPage) return false;
    const bytes = readSync(this.#fd, this.#pageNumber, { position: root * pageBytes });
    return bytes === 0 || this.#pageNumber.every((byte) => byte === 0);
  }

  #faultOf(change: string | undefined): DataDirectoryError | undefined {
    if (change === undefined) return undefined;
    // Only the catalog, which lies two folders below the data directory, stays open while a store runs.
    const directory = resolve(this.#path, '../../..');
    return changedWhileOpen(directory, relative(directory, dirname(this.#path)), 'data.mdb', change);
  }
}
