import { assert, compareBytes } from '@flotilla/base';
import type { CommitUrgency, StateSnapshot, StateStore, StateView, Timers } from '@flotilla/ports';
import { CheckpointPace } from '../checkpoint-pace.ts';
import { CheckpointSize } from '../checkpoint-size.ts';
import type { KeyRange } from '../key-ranges.ts';
import { checkpointLimits, keyBytesMax, portionBytesOf } from '../limits.ts';
import { FilledRanges } from './filled-ranges.ts';
import type { MemoryTable } from './memory-table.ts';
import { type Stored, TableStack } from './table-stack.ts';

/** A checkpoint on its way to the disk, or a part that goes ahead of it. */
export interface TableWrite {
  readonly table: Pick<MemoryTable, 'bytes' | 'keyCount' | 'key' | 'value' | 'remaining' | 'ahead'>;
  /**
   * Undefined for the checkpoint. Of these ranges the file takes those that it likes, and until the checkpoint is durable
   * neither a snapshot nor a restart shows them (decision 45).
   */
  readonly ahead: readonly KeyRange[] | undefined;
  /** Somebody waits for it, or the next one is due already. */
  readonly isUrgent: () => boolean;
  readonly done: (failure: Error | undefined) => void;
}

/** Where checkpoints go. Its reads may show any part of a checkpoint that is being written. */
export interface StateFile extends Stored, Pick<StateStore, 'snapshot' | 'release'> {
  /** Each becomes durable whole and in order, and none after a failure. */
  write(write: TableWrite): void;
  /** At a start: the keys that were written ahead of a checkpoint that never came. */
  orphans(): Iterable<Uint8Array>;
  /** A commit now would be a fault of the caller otherwise. */
  assertOpen(): void;
  readonly hasFailed: boolean;
}

interface Release extends KeyRange {
  /** Transactions up to this one may have written into the range. */
  readonly after: number;
}

/**
 * State of all replicas in memory tables before a file (decision 41). Commits gather in the active table. A checkpoint
 * seals it and hands it to the file, while the next table fills. It knows no disk and no clock, and runs in the simulator.
 */
export class TableStateStore implements StateStore {
  readonly #file: StateFile;
  readonly #pace: CheckpointPace;
  readonly #size: CheckpointSize;
  readonly #memory = new TableStack();
  readonly #filled: FilledRanges;
  readonly #releases: Release[] = [];
  /** Of the keys and values of the open transaction. */
  #openBytes = 0;
  /** Since the last checkpoint began. */
  #deletions = 0;
  /** Commits that no checkpoint has taken yet. */
  #gathered: TableWrite['done'][] = [];
  #transaction = 1;
  #durableTransaction = 0;
  #isWritingAhead = false;
  #visiting = false;
  #writeBack: (() => void) | undefined;

  /** `paceMs`: between the beginnings of two checkpoints, unless there is a reason for one. */
  constructor(file: StateFile, timers: Timers, paceMs: number) {
    this.#file = file;
    this.#pace = new CheckpointPace(
      timers,
      paceMs,
      () => this.#memory.active.bytes,
      () => this.#writeIfDue(),
    );
    this.#size = new CheckpointSize(timers);
    this.#filled = new FilledRanges(portionBytesOf(paceMs));
    // The table hides them, and its checkpoint removes them: a start needs no write of its own.
    for (const key of file.orphans()) this.#memory.write(key, undefined);
    this.#memory.active.commit();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#assertNotVisiting();
    return this.#memory.get(key, this.#file);
  }

  scan(...[from, to, visit, options]: Parameters<StateView['scan']>): void {
    const order = to === undefined ? -1 : compareBytes(from, to);
    assert(order <= 0, 'a scan goes from a lower key to a higher one');
    this.#assertNotVisiting();
    if (order === 0) return;
    this.#visiting = true;
    try {
      this.#memory.scan(this.#file, from, to, visit, options);
    } finally {
      this.#visiting = false;
    }
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#add(key, value);
  }

  delete(key: Uint8Array): void {
    this.#add(key, undefined);
  }

  deleteRange(from: Uint8Array, to: Uint8Array): void {
    const keys: Uint8Array[] = [];
    this.scan(from, to, (key) => {
      keys.push(key.slice());
      return true;
    });
    for (const key of keys) this.#add(key, undefined);
  }

  filled(from: Uint8Array, to: Uint8Array, bytes: number): void {
    const areKeys = from.length <= keyBytesMax && to.length <= keyBytesMax;
    if (areKeys && compareBytes(from, to) < 0) this.#filled.add(from, to, bytes);
  }

  beforeCommit(writeBack: () => void): void {
    this.#writeBack = writeBack;
  }

  commit(done: (failure: Error | undefined) => void, urgency: CommitUrgency = 'relaxed'): void {
    this.#file.assertOpen();
    this.#writeBack?.();
    this.#memory.active.commit();
    this.#filled.commit();
    this.#transaction++;
    this.#gathered.push(done);
    this.#pace.committed(this.#openBytes, this.#raised(urgency));
    this.#openBytes = 0;
    this.#writeIfDue();
  }

  snapshot(): StateSnapshot | undefined {
    return this.#file.snapshot();
  }

  release(from: Uint8Array, to: Uint8Array): void {
    // The open transaction may have written into the range as well.
    const after = this.#openBytes > 0 ? this.#transaction : this.#transaction - 1;
    this.#releases.push({ from, to, after });
    this.#releaseDurable();
  }

  get pendingBytes(): number {
    return this.#memory.pendingBytes;
  }

  /** One table is being written, and the next is full. */
  get isCongested(): boolean {
    const { sealedCount } = this.#memory;
    return sealedCount > 1 || (sealedCount === 1 && this.#isFull);
  }

  get isGathering(): boolean {
    return this.#memory.sealedCount === 0;
  }

  protected get tables(): Pick<TableStack, 'peek' | 'scan'> {
    return this.#memory;
  }

  /** Hands all that was committed to the file, for the last time. */
  protected flush(): void {
    if (this.#gathered.length > 0) this.#checkpoint();
    this.#pace.stop();
  }

  /** What a visitor was shown lies in memory that the next read writes over. */
  #assertNotVisiting(): void {
    assert(!this.#visiting, 'the visitor of a scan must not use the store');
  }

  #add(key: Uint8Array, value: Uint8Array | undefined): void {
    assert(
      key.length > 0 && key.length <= keyBytesMax,
      () => `a key has 1 to ${keyBytesMax} bytes, not ${key.length}`,
    );
    this.#assertNotVisiting();
    this.#memory.write(key, value);
    if (value === undefined) this.#deletions++;
    this.#openBytes += key.length + (value?.length ?? 0);
  }

  #raised(urgency: CommitUrgency): CommitUrgency {
    const isInTheWay = this.#releases.length > 0 || this.#deletions >= checkpointLimits.deletionsMax;
    return urgency === 'relaxed' && isInTheWay ? 'timely' : urgency;
  }

  get #isFull(): boolean {
    const { keyCount, bytes } = this.#memory.active;
    return keyCount >= this.#size.keysMax || bytes >= checkpointLimits.bytesMax;
  }

  #writeIfDue(): void {
    if (this.#gathered.length === 0) return;
    const { sealedCount } = this.#memory;
    // While the disk is busy with one table, the next loses nothing by gathering on.
    const isDue = sealedCount === 0 && (this.#pace.isDue || this.#filled.floods(this.#pace.writtenBytes));
    // After a failure the file answers with it at once.
    if (this.#isFull || isDue || this.#file.hasFailed) this.#checkpoint();
    else if (sealedCount === 0 && !this.#isWritingAhead && this.#filled.isDue) this.#writeAhead();
  }

  #writeAhead(): void {
    this.#isWritingAhead = true;
    this.#file.write({
      table: this.#memory.active,
      ahead: this.#filled.takePortion(),
      isUrgent: () => this.#filled.isDue,
      done: () => {
        this.#isWritingAhead = false;
        this.#writeIfDue();
      },
    });
  }

  #checkpoint(): void {
    const commits = this.#gathered;
    const transaction = this.#transaction - 1;
    const { isAwaited } = this.#pace;
    const table = this.#memory.seal();
    this.#gathered = [];
    this.#deletions = 0;
    this.#filled.sealed();
    this.#pace.begun();
    this.#size.begun(table.keyCount);
    this.#file.write({
      table,
      ahead: undefined,
      isUrgent: () => isAwaited || (this.#gathered.length > 0 && this.#pace.isDue),
      done: (failure) => {
        this.#size.ended();
        if (failure === undefined) {
          this.#durableTransaction = transaction;
          this.#memory.retire();
          this.#releaseDurable();
        }
        for (const done of commits) done(failure);
        this.#writeIfDue();
      },
    });
  }

  /** A range that went before the last write into it had reached the file would leave that write behind. */
  #releaseDurable(): void {
    for (let next = this.#releases[0]; next !== undefined; next = this.#releases[0]) {
      if (next.after > this.#durableTransaction) return;
      this.#releases.shift();
      // Nothing of the range comes back into it while the file removes it: the port allows no more reads there.
      this.#memory.dropCache();
      this.#file.release(next.from, next.to);
    }
  }
}
