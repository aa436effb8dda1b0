import type { Entry, GroupName, HardState } from '@flotilla/base';
import type { LogStore, LogWrite, ReplicaRecord, Timers } from '@flotilla/ports';
import { type ProcessGate, ReadFailure } from './process-gate.ts';
import type { StoreWatch } from './store-watch.ts';

/** A log store that reports writes and syncs to the checker. */
export class ObservedLogStore implements LogStore {
  readonly #inner: LogStore;
  readonly #watch: StoreWatch;
  readonly #gate: ProcessGate;
  readonly #earlyAckTimers: Timers | undefined;
  #commits = 0;
  #failsNextRead = false;

  /** Passing timers enables the sabotage that acknowledges commits before they are durable. */
  constructor(inner: LogStore, watch: StoreWatch, gate: ProcessGate, earlyAckTimers?: Timers) {
    this.#inner = inner;
    this.#watch = watch;
    this.#gate = gate;
    this.#earlyAckTimers = earlyAckTimers;
  }

  commit(writes: readonly LogWrite[], done: (failure: Error | undefined) => void): void {
    const commit = ++this.#commits;
    this.#watch.logWrites(writes, commit);
    this.#inner.commit(writes, (failure) => {
      if (failure === undefined) this.#watch.logSynced(commit);
      if (this.#earlyAckTimers === undefined) this.#gate.enter(() => done(failure));
    });
    this.#earlyAckTimers?.soon(() => done(undefined));
  }

  replicas(): readonly ReplicaRecord[] {
    return this.#inner.replicas();
  }

  damaged(): readonly GroupName[] {
    return this.#inner.damaged();
  }

  failNextRead(): void {
    this.#failsNextRead = true;
  }

  hardState(group: GroupName): HardState | undefined {
    return this.#inner.hardState(group);
  }

  span(group: GroupName): { readonly first: number; readonly last: number } {
    return this.#inner.span(group);
  }

  term(group: GroupName, index: number): number | undefined {
    return this.#inner.term(group, index);
  }

  entries(group: GroupName, lo: number, hi: number, bytesMax: number): readonly Entry[] {
    if (this.#failsNextRead) throw new ReadFailure('injected: entries cannot be read');
    return this.#inner.entries(group, lo, hi, bytesMax);
  }

  bytes(group: GroupName): number {
    return this.#inner.bytes(group);
  }
}
