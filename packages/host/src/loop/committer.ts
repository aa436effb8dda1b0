import { CorruptionError, Histogram, type Message } from '@flotilla/base';
import { type Failpoints, type LogStore, type LogWrite, noFailpoints, type Timers } from '@flotilla/ports';
import { entriesBytes } from '@flotilla/raft';
import type { Replica } from '../replica/replica.ts';
import type { HostTuning } from '../tuning.ts';

/** The delay of the failpoint `log-commit-later`. */
const LATER_MS = 1;

/** A log write of one replica, and the messages that may be sent once it is durable. */
export interface AppendWork {
  readonly replica: Replica;
  /** Undefined if the responses only wait for earlier writes. */
  readonly write: LogWrite | undefined;
  readonly responses: readonly Message[];
}

/**
 * Group commit for the log: one commit at a time for all groups. Writes that arrive during a sync form the
 * next commit, so an idle store commits immediately and a busy one batches.
 */
export class Committer {
  /** Time from submitting a commit until it is durable. */
  readonly syncMs: Histogram = new Histogram();
  readonly #logStore: LogStore;
  readonly #tuning: HostTuning;
  readonly #now: () => number;
  readonly #durable: (work: readonly AppendWork[]) => void;
  readonly #failed: (cause: Error) => void;
  readonly #timers: Timers;
  readonly #failpoints: Failpoints;
  #queue: AppendWork[] = [];
  #startedAt: number | undefined;
  #delaying = false;
  #stopped = false;

  constructor(options: {
    readonly logStore: LogStore;
    readonly tuning: HostTuning;
    readonly timers: Timers;
    readonly now: () => number;
    readonly durable: (work: readonly AppendWork[]) => void;
    readonly failed: (cause: Error) => void;
    readonly failpoints?: Failpoints | undefined;
  }) {
    this.#logStore = options.logStore;
    this.#tuning = options.tuning;
    this.#timers = options.timers;
    this.#now = options.now;
    this.#durable = options.durable;
    this.#failed = options.failed;
    this.#failpoints = options.failpoints ?? noFailpoints;
  }

  add(work: AppendWork): void {
    if (!this.#stopped) this.#queue.push(work);
  }

  /** Discards the queued writes and accepts no more. */
  stop(): void {
    this.#stopped = true;
    this.#queue = [];
  }

  #shouldDelay(): boolean {
    if (this.#delaying) return true;
    if (!this.#failpoints.take('log-commit-later')) return false;
    this.#delaying = true;
    this.#timers.set(LATER_MS, () => {
      this.#delaying = false;
      this.start();
    });
    return true;
  }

  /** Whether the most recently queued write has entries of this replica and has not been submitted. */
  hasJustTaken(replica: Replica): boolean {
    const last = this.#queue.at(-1);
    return last?.replica === replica && last.write?.entries !== undefined;
  }

  /** How long the current commit has been pending; 0 if there is none. */
  pendingMs(now: number): number {
    return this.#startedAt === undefined ? 0 : now - this.#startedAt;
  }

  start(): void {
    if (this.#startedAt !== undefined || this.#queue.length === 0 || this.#shouldDelay()) return;
    const work = this.#take();
    const writes: LogWrite[] = [];
    for (const { replica, write } of work) {
      // A stopped replica's write is never acknowledged, and its corrupt log would reject it.
      if (write !== undefined && replica.broken === undefined) writes.push(write);
    }
    if (writes.length === 0) {
      this.#durable(work);
      return;
    }
    const startedAt = this.#now();
    this.#startedAt = startedAt;
    try {
      this.#logStore.commit(writes, (failure) => {
        this.#startedAt = undefined;
        this.syncMs.observe(this.#now() - startedAt);
        if (failure === undefined) this.#durable(work);
        else this.#failed(failure);
      });
    } catch (cause) {
      if (!(cause instanceof CorruptionError)) throw cause;
      // Some of these writes may already be visible to reads. Only a restart can establish the log's
      // contents.
      this.#failed(cause);
    }
  }

  /** Takes the longest prefix of the queue that one transaction may hold. */
  #take(): AppendWork[] {
    let bytes = 0;
    let writes = 0;
    let count = 0;
    const isOne = this.#failpoints.take('log-commit-of-one');
    for (const work of this.#queue) {
      bytes += entriesBytes(work.write?.entries ?? []);
      writes += 2;
      const isFull = bytes > this.#tuning.commitBytesMax || writes > this.#tuning.commitWritesMax;
      if (count > 0 && (isOne || isFull)) break;
      count++;
    }
    return this.#queue.splice(0, count);
  }
}
