import { CorruptionError } from '@flotilla/base';
import {
  type CommitUrgency,
  type DryRun,
  ingest,
  type LostRange,
  putRecords,
  type ScanOptions,
  type SnapshotOptions,
  type SortedRecords,
  type StateSnapshot,
  type StateStore,
} from '@flotilla/ports';
import { CheckFailure } from '../checkers/failure.ts';
import type { StubChanges } from '../tiering/stub-changes.ts';
import { type ProcessGate, ReadFailure } from './process-gate.ts';
import type { RecordChanges } from './record-changes.ts';
import type { SimProcessor } from './sim-processor.ts';
import { StateDigests } from './state-digests.ts';
import type { OpenState } from './state-disks/state-disk.ts';
import type { StoreWatch } from './store-watch.ts';

const NOTHING = new Uint8Array(0);

/** A state store that maintains digests of its contents and reports every commit to the checker. */
export class ObservedStateStore implements StateStore {
  readonly #changes: RecordChanges | undefined;
  readonly #stubs: StubChanges;
  readonly #inner: OpenState;
  readonly #watch: StoreWatch;
  readonly #gate: ProcessGate;
  readonly #processor: SimProcessor;
  readonly #digests: StateDigests;
  #failsNextRead = false;
  #writeBack: (() => void) | undefined;

  constructor(
    inner: OpenState,
    watch: StoreWatch,
    gate: ProcessGate,
    processor: SimProcessor,
    stubs: StubChanges,
    changes?: RecordChanges,
  ) {
    this.#digests = new StateDigests(stubs.uploads);
    this.#stubs = stubs;
    this.#changes = changes;
    this.#inner = inner;
    this.#watch = watch;
    this.#gate = gate;
    this.#processor = processor;
    this.#digestSurvivingState(NOTHING, undefined);
    watch.stateOpened(this.#digests);
  }

  #digestSurvivingState(from: Uint8Array, to: Uint8Array | undefined): void {
    try {
      this.#inner.raw.scan(from, to, (key, value) => {
        this.#digests.change(key.slice(), undefined, value);
        return true;
      });
    } catch (cause) {
      if (!(cause instanceof CorruptionError)) throw cause;
      throw new CheckFailure('durability', `committed state did not survive a restart: ${cause.message}`);
    }
  }

  failNextRead(): void {
    this.#failsNextRead = true;
  }

  #beginRead(): void {
    if (this.#failsNextRead) throw new ReadFailure('injected: a value cannot be read');
    this.#processor.charge('seek');
  }

  put(key: Uint8Array, value: Uint8Array, formerLength?: number): void {
    this.#observe(key, value);
    this.#inner.put(key, value, formerLength);
  }

  ingest(sorted: SortedRecords): void {
    this.#inner.raw.scan(sorted.from, sorted.to, () => {
      throw new CheckFailure('durability', 'records were ingested into a range that is not empty');
    });
    putRecords({ put: (key, value) => this.#observe(key, value) }, sorted);
    ingest(this.#inner, sorted);
  }

  delete(key: Uint8Array, formerLength?: number): void {
    this.#observe(key, undefined);
    this.#inner.delete(key, formerLength);
  }

  #observe(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#processor.charge('write');
    this.#processor.charge('writtenByte', value?.length ?? 0);
    const former = this.#inner.raw.get(key);
    this.#digests.change(key, former, value);
    this.#stubs.written(key, former, value);
    this.#changes?.written(key, former !== undefined, value);
  }

  deleteRange(from: Uint8Array, to: Uint8Array): void {
    this.#inner.raw.scan(from, to, (key, value) => {
      this.#digests.change(key.slice(), value, undefined);
      return true;
    });
    this.#digests.drop(from, to);
    this.#inner.deleteRange(from, to);
  }

  /** Rolls a range back. The next commit compares the restored state with that of other replicas at its applied index. */
  rollBack(from: Uint8Array, to: Uint8Array): void {
    this.#inner.rollBack?.(from, to);
    this.#digests.drop(from, to);
    this.#digestSurvivingState(from, to);
  }

  lostRanges(): readonly LostRange[] {
    return this.#inner.lostRanges?.() ?? [];
  }

  beforeCommit(writeBack: () => void): void {
    this.#writeBack = writeBack;
  }

  beforeFlush(wait: (proceed: () => void) => void): void {
    this.#inner.beforeFlush?.(wait);
  }

  get pendingBytes(): number {
    return this.#inner.pendingBytes;
  }

  get isCongested(): boolean {
    return this.#inner.isCongested === true;
  }

  get isGathering(): boolean {
    return this.#inner.isGathering === true;
  }

  get isCold(): boolean {
    return this.#inner.isCold === true;
  }

  prefetch(keys: readonly Uint8Array[], done: () => void, dryRuns?: readonly DryRun[]): boolean {
    return this.#inner.prefetch?.(keys, done, dryRuns) === true;
  }

  commit(done: (failure: Error | undefined) => void, urgency?: CommitUrgency): void {
    // Write back here rather than in the inner store, so that this transaction's digests include those
    // writes.
    this.#writeBack?.();
    this.#changes?.clear();
    this.#stubs.clear();
    const synced = this.#watch.stateCommits(this.#digests);
    this.#inner.commit((failure) => {
      if (failure === undefined) synced();
      this.#gate.enter(() => done(failure));
    }, urgency);
  }

  release(from: Uint8Array, to: Uint8Array): void {
    this.#watch.stateReleases(from, to);
    this.#digests.drop(from, to);
    this.#inner.release(from, to);
  }

  snapshot(options?: SnapshotOptions): StateSnapshot | undefined {
    return this.#inner.snapshot(options);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#beginRead();
    return this.#inner.get(key);
  }

  getHead(key: Uint8Array): Uint8Array | undefined {
    this.#beginRead();
    return this.#inner.getHead === undefined ? this.#inner.get(key) : this.#inner.getHead(key);
  }

  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
    options?: ScanOptions,
  ): void {
    this.#beginRead();
    const charged: typeof visit = (...record) => {
      this.#processor.charge('step');
      return visit(...record);
    };
    this.#inner.scan(from, to, charged, options);
  }
}
