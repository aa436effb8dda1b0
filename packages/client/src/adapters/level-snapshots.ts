import type { Db } from '../db.ts';
import type { Snapshot } from '../snapshots/snapshot.ts';
import type { CursorSource } from './cursor.ts';
import type { Entries } from './entries.ts';
import type { Records } from './records.ts';

/** One iterator's use of a snapshot. */
export interface IteratorSnapshot {
  readonly ready: Promise<CursorSource>;
  release(): Promise<void>;
  /** Calls back in a later turn of the client. The result cancels that. */
  soon(callback: () => void): (() => void) | undefined;
}

/** A snapshot between the earlier and the later calls of an adapter. The last iterator closes it. */
class SharedSnapshot implements IteratorSnapshot {
  readonly ready: Promise<CursorSource>;
  readonly #entries: Entries<Uint8Array>;
  readonly #writeCount: number;
  #iterators = 1;
  #hasStarted = false;
  #snapshot: Snapshot | undefined;
  #db: Db | undefined;

  constructor(entries: Entries<Uint8Array>) {
    this.#entries = entries;
    this.ready = entries.exclusively((records) => this.#open(records));
    this.#writeCount = entries.writeCount;
  }

  /** Adds an iterator, unless the snapshot could lack an earlier write of this or another process. */
  join(): boolean {
    if (this.#hasStarted || this.#writeCount !== this.#entries.writeCount) return false;
    this.#iterators++;
    return true;
  }

  async release(): Promise<void> {
    if (--this.#iterators === 0) await this.#snapshot?.close();
  }

  soon(callback: () => void): (() => void) | undefined {
    return this.#db?.setTimer(0, callback);
  }

  async #open(records: Records<Uint8Array>): Promise<CursorSource> {
    // Iterators that are created together can still join.
    await Promise.resolve();
    this.#hasStarted = true;
    this.#db = records.db;
    this.#snapshot = await records.db.snapshot({ prefix: this.#entries.prefix });
    if (this.#iterators === 0) await this.#snapshot.close();
    return records.at(this.#snapshot);
  }
}

/** Provides the snapshots of iterators. They share one where possible, because a user can have only four. */
export class LevelSnapshots {
  readonly #entries: Entries<Uint8Array>;
  #last: SharedSnapshot | undefined;

  constructor(entries: Entries<Uint8Array>) {
    this.#entries = entries;
  }

  take(): IteratorSnapshot {
    if (this.#last?.join() !== true) {
      const snapshot = new SharedSnapshot(this.#entries);
      // A call that was refused never starts, so later iterators must not join it.
      snapshot.ready.catch(() => {
        if (this.#last === snapshot) this.#last = undefined;
      });
      this.#last = snapshot;
    }
    return this.#last as SharedSnapshot;
  }
}
