import type { Entry } from '@flotilla/base';

/** Limit for all groups together, including per-entry overhead. */
const BYTES_MAX = 16 * 1024 * 1024;
const ENTRY_COST_BYTES = 512;

/** Entries of one log that were read from the disk together. */
export interface ReadPage {
  readonly first: number;
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

function costOf({ bytes, entries }: ReadPage): number {
  return bytes + ENTRY_COST_BYTES * entries.length;
}

/**
 * Caches the last page read from each log. A leader requests the same page at every heartbeat while a
 * follower cannot accept it, and each small entry can cost a separate read.
 */
export class ReadPages<Log> {
  /** Least recently stored first. */
  readonly #pages = new Map<Log, ReadPage>();
  #bytes = 0;

  from(log: Log, first: number): ReadPage | undefined {
    const page = this.#pages.get(log);
    return page?.first === first ? page : undefined;
  }

  keep(log: Log, page: ReadPage): void {
    this.drop(log);
    this.#pages.set(log, page);
    this.#bytes += costOf(page);
    for (const oldest of this.#pages.keys()) {
      if (this.#bytes <= BYTES_MAX) break;
      this.drop(oldest);
    }
  }

  /** Called when the log is truncated, compacted or replaced. */
  drop(log: Log): void {
    const page = this.#pages.get(log);
    if (page === undefined) return;
    this.#bytes -= costOf(page);
    this.#pages.delete(log);
  }
}
