import { type BigIntStats, closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { DataDirectoryError } from '../errors.ts';
import { type MetaPage, readMetaPage, u64At } from '../meta-pages.ts';

/**
 * Detects that another process deleted, moved, replaced or truncated an open data file. Writes and syncs to such a
 * file still succeed, but a restart would not find them. The guard never touches the memory map.
 */
export class FileGuard {
  readonly #path: string;
  readonly #fd: number;
  readonly #opened: BigIntStats;
  readonly #pageNumber = Buffer.alloc(8);
  #size = 0n;
  #transactionId = 0;
  #usedBytes = 0;
  #fault: DataDirectoryError | undefined;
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

  /** May be called at any time. A fault is permanent. */
  check(): DataDirectoryError | undefined {
    return this.#check(false);
  }

  /** Also records the latest commit, which later checks require. LMDB must not be writing a meta page. */
  checkBetweenCommits(): DataDirectoryError | undefined {
    return this.#check(true);
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#fd);
    this.#isClosed = true;
  }

  #check(recordsCommit: boolean): DataDirectoryError | undefined {
    if (this.#fault !== undefined || this.#isClosed) return this.#fault;
    try {
      const change = this.#fileChange() ?? this.#contentChange(recordsCommit);
      if (change !== undefined) this.#fail(change);
    } catch (cause) {
      this.#fail(`became inaccessible (${(cause as NodeJS.ErrnoException).code})`);
    }
    return this.#fault;
  }

  #fileChange(): string | undefined {
    const found = statSync(this.#path, { bigint: true, throwIfNoEntry: false });
    if (found === undefined) return fstatSync(this.#fd).nlink === 0 ? 'was deleted' : 'was moved';
    if (found.ino !== this.#opened.ino || found.dev !== this.#opened.dev) return 'was replaced';
    if (found.size < this.#size) return `was truncated from ${this.#size} to ${found.size} bytes`;
    this.#size = found.size;
    return undefined;
  }

  /** Copying a backup over the file keeps its inode, and often its size. */
  #contentChange(recordsCommit: boolean): string | undefined {
    const meta = readMetaPage(this.#fd);
    if (meta === undefined || meta.transactionId < this.#transactionId) return 'was overwritten';
    if (this.#hasZeroedRoot(meta)) return 'was truncated or zeroed';
    if (recordsCommit) {
      this.#transactionId = meta.transactionId;
      this.#usedBytes = meta.usedBytes;
    }
    return undefined;
  }

  /** A write in progress extends a truncated file again, with zeros. An intact page starts with its own number. */
  #hasZeroedRoot({ roots, pageBytes, usedBytes }: MetaPage): boolean {
    return roots.some((root) => {
      if (root * pageBytes >= usedBytes) return false;
      readSync(this.#fd, this.#pageNumber.fill(0), { position: root * pageBytes });
      return u64At(this.#pageNumber, 0) === 0;
    });
  }

  #fail(change: string): void {
    const environment = basename(dirname(this.#path));
    const directory = dirname(dirname(this.#path));
    this.#fault = new DataDirectoryError(
      'changed-while-open',
      `${environment}/data.mdb ${change} while the store was running. If the original files are intact, put them ` +
        `back in ${directory} and restart the store. Otherwise start it with an empty data directory: groups that ` +
        'still have a quorum rebuild its replicas',
      { directory, environment },
    );
  }
}
