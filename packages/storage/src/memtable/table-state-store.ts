import { assert, compareBytes } from '@flotilla/base';
import type { CommitUrgency, StateSnapshot, StateStore, StateView, Timers } from '@flotilla/ports';
import { checkpointLead, checkpointLimits, earlyWriteBytesOf, keyBytesMax } from '../limits.ts';
import { fixedStateSizes, type StateSizes } from '../memory-budget.ts';
import { CheckpointPace } from '../state/checkpoint-pace.ts';
import type { KeyRange } from '../state/key-ranges.ts';
import { type FileExtent, MemtableLimit } from '../state/memtable-limit.ts';
import { FilledRanges } from './filled-ranges.ts';
import type { Memtable } from './memtable.ts';
import { type Stored, TableStack } from './table-stack.ts';

/** A checkpoint, or an early write of part of one. */
export interface TableWrite {
  readonly table: Pick<Memtable, 'bytes' | 'keyCount' | 'key' | 'value' | 'remaining' | 'ahead'>;
  /**
   * The ranges of an early write; undefined for a checkpoint. The file may skip any of them. Snapshots and
   * restarts do not see them until the checkpoint is durable (decision 45).
   */
  readonly ahead: readonly KeyRange[] | undefined;
  /** True if a caller is waiting or the next write is already due. */
  readonly isUrgent: () => boolean;
  /** How many keys should have been written by now, so that the checkpoint ends before the next memtable is full. */
  readonly keysDue?: () => number;
  /** To be called when the file has taken all keys of a checkpoint and begins to sync them. */
  readonly syncing?: () => void;
  readonly done: (failure: Error | undefined) => void;
}

/** The destination of checkpoints. Its reads may show any part of a checkpoint in progress. */
export interface StateFile extends Stored, Pick<StateStore, 'snapshot' | 'release'> {
  /** Writes become durable atomically and in order, and none does after a failure. */
  write(write: TableWrite): void;
  /** At startup, returns the keys written ahead of a checkpoint that did not complete. */
  orphans(): Iterable<Uint8Array>;
  /** Asserts that the caller may commit. */
  assertOpen(): void;
  readonly hasFailed: boolean;
  /** Undefined if the file has no pages. */
  readonly extent?: FileExtent;
}

export type MemtablePolicy = Pick<MemtableLimit, keyof MemtableLimit>;

/** For a file that decides by itself when a memtable is full. */
interface PolicySizes {
  readonly cacheBytes: number;
  readonly policy: MemtablePolicy;
}

interface Release extends KeyRange {
  /** Transactions up to this one may have written into the range. */
  readonly after: number;
}

/**
 * The state of all replicas, in memtables over a file (decision 41). Commits accumulate in the active
 * memtable. A checkpoint seals it and writes it while the next one fills. This class uses only ports, so it
 * runs in the simulator.
 */
export class TableStateStore implements StateStore {
  readonly #file: StateFile;
  readonly #pace: CheckpointPace;
  readonly #limit: MemtablePolicy;
  readonly #memtables: TableStack;
  readonly #filled: FilledRanges;
  readonly #releases: Release[] = [];
  /** Size of the keys and values in the open transaction. */
  #openBytes = 0;
  /** Since the last checkpoint began. */
  #deletions = 0;
  /** Commits that no checkpoint has taken yet. */
  #pendingCommits: TableWrite['done'][] = [];
  #transaction = 1;
  #durableTransaction = 0;
  #isWritingAhead = false;
  #visiting = false;
  #writeBack: (() => void) | undefined;

  /** `paceMs` is the default interval between the starts of two checkpoints. */
  constructor(
    file: StateFile,
    timers: Timers,
    paceMs: number,
    sizes: StateSizes | PolicySizes = fixedStateSizes,
  ) {
    this.#file = file;
    this.#memtables = new TableStack(sizes.cacheBytes);
    this.#pace = new CheckpointPace(
      timers,
      paceMs,
      {
        bytes: () => this.#memtables.active.bytes,
        isSharingPages: () => this.#limit.isSharingPages(this.#memtables.active),
        writtenBytesMax: () => this.#limit.writtenBytesMax,
      },
      () => this.#writeIfDue(),
    );
    this.#limit = 'policy' in sizes ? sizes.policy : new MemtableLimit(timers, sizes, () => file.extent);
    this.#filled = new FilledRanges(earlyWriteBytesOf(paceMs));
    // Tombstones hide the orphans until the next checkpoint removes them, so startup needs no write.
    for (const key of file.orphans()) this.#memtables.write(key, undefined);
    this.#memtables.active.commit();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#assertNotVisiting();
    return this.#memtables.get(key, this.#file);
  }

  scan(...[from, to, visit, options]: Parameters<StateView['scan']>): void {
    const order = to === undefined ? -1 : compareBytes(from, to);
    assert(order <= 0, 'the start of a scan must not be above its end');
    this.#assertNotVisiting();
    if (order === 0) return;
    this.#visiting = true;
    try {
      this.#memtables.scan(this.#file, from, to, visit, options);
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
    this.#memtables.active.commit();
    this.#filled.commit();
    this.#transaction++;
    this.#pendingCommits.push(done);
    this.#pace.committed(this.#openBytes, this.#effectiveUrgency(urgency));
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
    return this.#memtables.pendingBytes;
  }

  /** One table is being written, and the next is full; or the disk is too full for more. */
  get isCongested(): boolean {
    const { sealedCount } = this.#memtables;
    return (
      sealedCount > 1 || (sealedCount === 1 && this.#isFull) || this.#limit.exceedsDisk(this.pendingBytes)
    );
  }

  get isGathering(): boolean {
    return this.#memtables.sealedCount === 0;
  }

  protected get tables(): Pick<TableStack, 'peek' | 'scan'> {
    return this.#memtables;
  }

  /** Starts the final checkpoint. */
  protected flush(): void {
    if (this.#pendingCommits.length > 0) this.#checkpoint();
    this.#pace.stop();
  }

  /** Another read would overwrite the buffers that the visitor holds. */
  #assertNotVisiting(): void {
    assert(!this.#visiting, 'the visitor of a scan must not use the store');
  }

  #add(key: Uint8Array, value: Uint8Array | undefined): void {
    assert(
      key.length > 0 && key.length <= keyBytesMax,
      () => `a key has 1 to ${keyBytesMax} bytes, not ${key.length}`,
    );
    this.#assertNotVisiting();
    this.#memtables.write(key, value);
    if (value === undefined) this.#deletions++;
    this.#openBytes += key.length + (value?.length ?? 0);
  }

  #effectiveUrgency(urgency: CommitUrgency): CommitUrgency {
    const needsCheckpoint = this.#releases.length > 0 || this.#deletions >= checkpointLimits.deletionsMax;
    return urgency === 'relaxed' && needsCheckpoint ? 'timely' : urgency;
  }

  get #isFull(): boolean {
    return this.#limit.isFull(this.#memtables.active);
  }

  #writeIfDue(): void {
    if (this.#pendingCommits.length === 0) return;
    const { sealedCount } = this.#memtables;
    // While a checkpoint is in progress, the next memtable may as well keep filling.
    const isDue =
      sealedCount === 0 && (this.#pace.isDue || this.#filled.isBacklogged(this.#pace.writtenBytes));
    // A failed file reports its failure immediately.
    if (this.#isFull || isDue || this.#file.hasFailed) this.#checkpoint();
    else if (sealedCount === 0 && !this.#isWritingAhead && this.#filled.isDue) this.#writeAhead();
  }

  #writeAhead(): void {
    this.#isWritingAhead = true;
    this.#file.write({
      table: this.#memtables.active,
      ahead: this.#filled.takeBatch(),
      isUrgent: () => this.#filled.isDue,
      done: () => {
        this.#isWritingAhead = false;
        this.#writeIfDue();
      },
    });
  }

  #checkpoint(): void {
    const commits = this.#pendingCommits;
    const transaction = this.#transaction - 1;
    const { isAwaited } = this.#pace;
    const table = this.#memtables.seal();
    this.#pendingCommits = [];
    this.#deletions = 0;
    this.#filled.sealed();
    this.#pace.begun();
    const next = this.#memtables.active;
    let synced: (() => void) | undefined;
    this.#file.write({
      table,
      ahead: undefined,
      isUrgent: () => isAwaited || (this.#pendingCommits.length > 0 && this.#pace.isDue),
      keysDue: () => checkpointLead.keysPerNewKey * next.keyCount,
      syncing: () => {
        synced = this.#limit.syncing(table);
      },
      done: (failure) => {
        synced?.();
        if (failure === undefined) {
          this.#durableTransaction = transaction;
          this.#memtables.retire();
          this.#releaseDurable();
        }
        for (const done of commits) done(failure);
        this.#writeIfDue();
      },
    });
  }

  /** Releases a range only once all writes to it are durable; a later write would survive the removal. */
  #releaseDurable(): void {
    for (let next = this.#releases[0]; next !== undefined; next = this.#releases[0]) {
      if (next.after > this.#durableTransaction) return;
      this.#releases.shift();
      // The range cannot reenter the cache during removal, because the port forbids further reads of it.
      this.#memtables.dropCache();
      this.#file.release(next.from, next.to);
    }
  }
}
