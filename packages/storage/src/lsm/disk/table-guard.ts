import { type Stats, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { changedWhileOpen, type DataDirectoryError } from '../../datadir/errors.ts';
import { FileStatus } from '../../datadir/file-status.ts';
import { isIntactBlock, type TableInfo } from '../table/format.ts';
import { tablesOf, type Version } from '../tree/version.ts';
import { DirectoryFiles } from './directory-files.ts';
import { tablePath } from './table-path.ts';

/** Besides those that are new since the previous check. */
export const TABLES_PER_CHECK = 128;

interface Watched {
  readonly table: TableInfo;
  /** Changes when a process writes to the file or replaces it, but not when the disk corrupts it. */
  stamp: string | undefined;
}

/**
 * Detects that another process deleted, moved, replaced or truncated a table of the committed version. An open descriptor
 * would hide that until the next start. The store removes only tables that this version no longer names.
 *
 * A table that is already missing or corrupt at startup is no fault: the store must run to rebuild the replicas in it.
 */
export class TableGuard {
  readonly #directory: string;
  readonly #files: DirectoryFiles;
  readonly #catalog: { readonly version: Version };
  readonly #status = new FileStatus();
  readonly #watched = new Map<number, Watched>();
  /** An iterator of a map follows later changes. */
  #hand = this.#watched.values();
  #version: Version | undefined;
  #isClosed = false;

  constructor(directory: string, catalog: { readonly version: Version }) {
    this.#directory = resolve(directory);
    this.#files = new DirectoryFiles(this.#directory);
    this.#catalog = catalog;
    this.#status.check(
      this.#addTables().map((watched) => () => {
        watched.stamp = stampOf(this.#stat(watched.table));
        return undefined;
      }),
    );
  }

  /** Why the latest check was incomplete. */
  get checkError(): Error | undefined {
    return this.#status.checkError;
  }

  /** Checks the new tables, and the others in turn. A fault is permanent. */
  check(): DataDirectoryError | undefined {
    if (this.#isClosed) return this.#status.fault;
    const due = new Set(this.#addTables());
    for (let left = Math.min(TABLES_PER_CHECK, this.#watched.size); left > 0;) {
      const next = this.#hand.next().value;
      if (next === undefined) this.#hand = this.#watched.values();
      else {
        due.add(next);
        left--;
      }
    }
    return this.#status.check([...due].map((watched) => () => this.#faultOf(watched)));
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Follows the catalog, and returns the tables that it has gained. */
  #addTables(): Watched[] {
    if (this.#version === this.#catalog.version) return [];
    this.#version = this.#catalog.version;
    const tables = tablesOf([this.#version]);
    for (const number of this.#watched.keys()) if (!tables.delete(number)) this.#watched.delete(number);
    const added = [...tables.values()].map((table): Watched => ({ table, stamp: undefined }));
    for (const watched of added) this.#watched.set(watched.table.number, watched);
    return added;
  }

  #faultOf(watched: Watched): DataDirectoryError | undefined {
    const { table } = watched;
    const found = this.#stat(table);
    const stamp = stampOf(found);
    if (stamp === watched.stamp) return undefined;
    const change = this.#changeOf(table, found);
    if (change === undefined) {
      watched.stamp = stamp;
      return undefined;
    }
    const name = basename(tablePath(this.#directory, table.number));
    return changedWhileOpen(dirname(this.#directory), basename(this.#directory), name, change);
  }

  /**
   * Describes how the file of a table has changed, if it has. A table is immutable, so a complete copy is as good as
   * the original. Its footer identifies it.
   */
  #changeOf(table: TableInfo, found: Stats | undefined): string | undefined {
    if (found === undefined) return 'was deleted or moved';
    if (found.size < table.bytes) return `was truncated from ${table.bytes} to ${found.size} bytes`;
    const footer = new Uint8Array(table.bytes - table.footerAt);
    const file = this.#files.open(table.number);
    try {
      file.read(footer, table.footerAt);
    } finally {
      file.close();
    }
    return isIntactBlock(footer, table, table.footerAt) ? undefined : 'was replaced or overwritten';
  }

  #stat({ number }: TableInfo): Stats | undefined {
    return statSync(tablePath(this.#directory, number), { throwIfNoEntry: false });
  }
}

function stampOf(stats: Stats | undefined): string {
  return stats === undefined ? 'absent' : `${stats.ino} ${stats.size} ${stats.mtimeMs}`;
}
