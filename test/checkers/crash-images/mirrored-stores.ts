import { writeSync } from 'node:fs';
import { assert, groupNameText, prefixEnd } from '@flotilla/base';
import type { CommitUrgency, LogWrite, SortedRecords, Timers } from '@flotilla/ports';
import { type DataDirectory, MemoryLogStore, MemoryStateStore } from '@flotilla/storage';
import {
  digestOfLog,
  digestsOfState,
  type Note,
  PART_BYTES,
  type Parts,
  type StoreName,
} from './guarantees.ts';

/**
 * Mirrors every write to the real stores in in-memory stores, which give the expected result of each commit.
 * The results are written to a notes file, so that they appear in order in the same trace.
 */
export class MirroredStores {
  readonly log: MemoryLogStore;
  readonly state: MemoryStateStore;
  readonly #notes: number;
  readonly #counts = { log: 0, state: 0 };
  #directory: DataDirectory | undefined;
  /** Parts of the state that the open transaction touches. */
  readonly #touched = new Map<string, Uint8Array>();

  constructor(notes: number, timers: Timers) {
    this.#notes = notes;
    const world = { timers, delayMs: () => 0 };
    this.log = new MemoryLogStore(world);
    this.state = new MemoryStateStore(world);
  }

  use(directory: DataDirectory): void {
    this.#directory = directory;
  }

  note(note: Note): void {
    writeSync(this.#notes, `${JSON.stringify(note)}\n`);
  }

  commitLog(writes: readonly LogWrite[]): Promise<void> {
    this.log.commit(writes, () => undefined);
    const parts = writes.map(({ group }) => [groupNameText(group), digestOfLog(this.log, group)]);
    return this.#commit('log', Object.fromEntries(parts), (done) => this.#real.logStore.commit(writes, done));
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#touch(key);
    this.state.put(key, value);
    this.#real.stateStore.put(key, value);
  }

  ingest(sorted: SortedRecords): void {
    this.#touch(sorted.from);
    this.state.ingest(sorted);
    this.#real.stateStore.ingest(sorted);
  }

  deleteRange(from: Uint8Array, to: Uint8Array): void {
    this.#touch(from);
    this.state.deleteRange(from, to);
    this.#real.stateStore.deleteRange(from, to);
  }

  commitState(urgency: CommitUrgency): Promise<void> {
    this.state.commit(() => undefined);
    const parts: Record<string, string> = {};
    for (const [part, prefix] of this.#touched) {
      parts[part] = digestsOfState(this.state, prefix, prefixEnd(prefix))[part] ?? '';
    }
    this.#touched.clear();
    return this.#commit('state', parts, (done) => this.#real.stateStore.commit(done, urgency));
  }

  /** Releases a part of the state. */
  release(prefix: Uint8Array): void {
    this.note({ kind: 'released', part: prefix.toHex() });
    this.#real.stateStore.release(prefix, prefixEnd(prefix) as Uint8Array);
  }

  get #real(): DataDirectory {
    assert(this.#directory !== undefined, 'the data directory is open');
    return this.#directory;
  }

  #touch(key: Uint8Array): void {
    const prefix = key.subarray(0, PART_BYTES);
    this.#touched.set(prefix.toHex(), prefix);
  }

  #commit(
    store: StoreName,
    parts: Parts,
    commit: (done: (failure: Error | undefined) => void) => void,
  ): Promise<void> {
    const number = ++this.#counts[store];
    this.note({ kind: 'begun', store, number, parts });
    return new Promise((resolve, reject) => {
      commit((failure) => {
        if (failure !== undefined) return reject(failure);
        this.note({ kind: 'acknowledged', store, number });
        resolve();
      });
    });
  }
}
