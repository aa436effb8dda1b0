import { assert } from '@flotilla/base';
import type { Timers } from '@flotilla/ports';
import { commitCounter, putCommit } from './commit-record.ts';
import type { LmdbEnvironment, LmdbTable } from './environment.ts';
import { Preallocator } from './preallocation.ts';

/** One pending commit. */
export interface WriterWork {
  readonly bytes: number;
  readonly puts: number;
  readonly done: (failure: Error | undefined) => void;
}

export interface WriterClient<Work extends WriterWork> {
  /**
   * Writes the commits in order, inside a transaction. The generator may pause the open transaction by yielding
   * a delay in ms, and aborts it by throwing.
   */
  write(works: readonly Work[]): Generator<number>;
  /** Returns the note for the commit record, at the end of every transaction. */
  note?(): Uint8Array;
  /** Called when the commits are durable, before their callbacks. */
  durable?(works: readonly Work[]): void;
  /** Writes the transaction requested by `requestBackground`. Yields like `write`. */
  writeBackground(): Generator<number> | undefined;
}

/** Limits for a transaction with several commits. A single commit may exceed them. */
export interface TransactionLimits {
  readonly bytesMax: number;
  readonly putsMax: number;
}

const CAUSE_MS_MAX = 100;

/**
 * Batches commits into LMDB transactions and runs one at a time. If LMDB queued them itself, this could
 * happen:
 *
 * 1. Commits A and B are queued.
 * 2. The sync of A fails, and A is lost.
 * 3. B succeeds, which leaves a gap in the state.
 *
 * The writer therefore submits B only once A is durable, and writes nothing after a failure.
 */
export class LmdbWriter<Work extends WriterWork> {
  readonly #client: WriterClient<Work>;
  readonly #timers: Timers;
  readonly #limits: TransactionLimits;
  readonly #ready: (() => boolean) | undefined;
  #environment: LmdbEnvironment;
  #commitTable: LmdbTable;
  #preallocator: Preallocator;
  /** Starts the task that waits in `whilePaused`. */
  #pause: (() => void) | undefined;
  #queue: Work[] = [];
  #running = false;
  #failure: Error | undefined;
  #background = false;
  #backgroundLast = false;
  #closing: (() => void) | undefined;
  #closed = false;
  #counter: number;

  constructor(
    environment: LmdbEnvironment,
    commitTable: LmdbTable,
    client: WriterClient<Work>,
    options: {
      readonly timers: Timers;
      readonly limits: TransactionLimits;
      readonly ready: (() => boolean) | undefined;
    },
  ) {
    this.#environment = environment;
    this.#commitTable = commitTable;
    this.#client = client;
    this.#timers = options.timers;
    this.#limits = options.limits;
    this.#ready = options.ready;
    this.#preallocator = this.#preallocatorOf(environment);
    this.#counter = commitCounter(commitTable) ?? 0;
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  /** Work waits for the next transaction. */
  get hasQueue(): boolean {
    return this.#queue.length > 0;
  }

  get closing(): boolean {
    return this.#closed || this.#closing !== undefined;
  }

  /** Transactions since the environment was created. */
  get counter(): number {
    return this.#counter;
  }

  /** Asserts that the caller may commit. */
  assertOpen(): void {
    assert(!this.#closed && this.#closing === undefined, 'cannot commit to a closed store');
    assert(
      this.#ready?.() !== false,
      'the data directory has no identity yet; establish it before any commit',
    );
  }

  submit(work: Work): void {
    this.assertOpen();
    if (this.#failure !== undefined) {
      const failure = this.#failure;
      this.#timers.soon(() => work.done(failure));
      return;
    }
    this.#queue.push(work);
    this.#pump();
  }

  requestBackground(): void {
    this.#background = true;
    this.#pump();
  }

  /**
   * Runs the task between two transactions; later ones wait for it. Consecutive tasks alternate with queued transactions.
   * One call at a time. Rejects if the writer has failed.
   */
  async whilePaused<T>(task: () => Promise<T>): Promise<T> {
    assert(this.#pause === undefined && !this.closing, 'the writer cannot be paused');
    await new Promise<void>((resolve) => {
      this.#pause = resolve;
      this.#pump();
    });
    try {
      if (this.#failure !== undefined) throw this.#failure;
      return await task();
    } finally {
      this.#running = false;
      this.#pump();
    }
  }

  /** Continues in another environment. Only for a task of `whilePaused`. */
  switchTo(environment: LmdbEnvironment, commitTable: LmdbTable): void {
    const preallocator = this.#preallocatorOf(environment);
    this.#preallocator.close();
    this.#preallocator = preallocator;
    this.#environment = environment;
    this.#commitTable = commitTable;
    this.#counter = commitCounter(commitTable) ?? 0;
  }

  /** Fails all queued and later commits. Only for a task of `whilePaused`. */
  fail(failure: Error): void {
    this.#fail([], failure);
  }

  /** Writes what is queued and then ends; nothing is written after a failure. */
  close(): Promise<void> {
    assert(!this.#closed && this.#closing === undefined, 'the store is already closed');
    return new Promise((resolve) => {
      this.#closing = resolve;
      this.#background = false;
      this.#pump();
    });
  }

  #preallocatorOf(environment: LmdbEnvironment): Preallocator {
    return new Preallocator(
      environment.path,
      () => environment.usedBytes(),
      () => this.#ready?.() !== false,
    );
  }

  #pump(): void {
    if (this.#running) return;
    if (this.#pause !== undefined) {
      this.#running = true;
      this.#pause();
      this.#pause = undefined;
      return;
    }
    if (this.#failure !== undefined || (this.#closing !== undefined && this.#queue.length === 0)) {
      this.#end();
      return;
    }
    const isDue = this.#queue.length > 0;
    if ((isDue || this.#background) && this.#failIfUnwritable()) return;
    // While commits are queued, background transactions alternate with them.
    if (this.#background && (!isDue || !this.#backgroundLast)) {
      this.#background = false;
      this.#backgroundLast = true;
      this.#run([], () => this.#client.writeBackground());
      return;
    }
    if (this.#grow() || !isDue) return;
    this.#backgroundLast = false;
    const works = this.#take();
    this.#run(works, () => this.#client.write(works));
  }

  /** LMDB would crash on a truncated file or a map that cannot grow, and would continue from an overwritten file. */
  #failIfUnwritable(): boolean {
    const fault = this.#environment.file.check() ?? this.#environment.growthFault();
    if (fault === undefined) return false;
    this.#running = true;
    // Like the result of a transaction, this must also arrive during a shutdown, when the timers have stopped.
    setImmediate(() => this.#settled([], this.#counter, fault));
    return true;
  }

  /** Starts a preallocation step if one is due. Returns true if it did. */
  #grow(): boolean {
    if (this.#closing !== undefined || !this.#preallocator.isDue()) return false;
    this.#running = true;
    this.#preallocator.grow(() => {
      this.#running = false;
      this.#pump();
    });
    return true;
  }

  /** As many whole commits as fit one transaction, at least one. */
  #take(): readonly Work[] {
    let count = 0;
    let bytes = 0;
    let puts = 0;
    for (const work of this.#queue) {
      if (count > 0 && bytes + work.bytes > this.#limits.bytesMax) break;
      if (count > 0 && puts + work.puts > this.#limits.putsMax) break;
      count++;
      bytes += work.bytes;
      puts += work.puts;
    }
    return this.#queue.splice(0, count);
  }

  #run(works: readonly Work[], write: () => Generator<number> | undefined): void {
    this.#running = true;
    const counter = this.#counter + 1;
    const count = (): void => {
      putCommit(this.#commitTable, counter, this.#client.note?.());
    };
    const promise = this.#environment.transaction(function* () {
      yield* write() ?? [];
      count();
    });
    promise.then(
      (durable) =>
        this.#settled(works, counter, durable ? undefined : new Error('LMDB refused the transaction')),
      (error: unknown) => this.#rejected(works, counter, error),
    );
  }

  #rejected(works: readonly Work[], counter: number, error: unknown): void {
    // LMDB rejects first and then delivers the cause in another promise, which must be handled. If the cause
    // does not arrive, report the failure without it: the process must stop within a second (rule L5).
    let reported = false;
    const report = (cause: unknown): void => {
      if (reported) return;
      reported = true;
      const text = `commit ${counter} to ${this.#environment.path} failed: ${String(cause)}`;
      this.#settled(works, counter, new Error(text, { cause }));
    };
    const { commitError } = error as { readonly commitError?: unknown };
    if (commitError instanceof Promise) {
      commitError.catch(report);
      setTimeout(report, CAUSE_MS_MAX, error);
    } else report(error);
  }

  #settled(works: readonly Work[], counter: number, problem: Error | undefined): void {
    const failure = this.#environment.file.checkBetweenCommits() ?? problem ?? this.#verifyCommit(counter);
    if (failure !== undefined) {
      this.#running = false;
      this.#fail(works, failure);
      return;
    }
    this.#counter = counter;
    this.#client.durable?.(works);
    // Run the callbacks first, so that their commits share the next transaction and a snapshot that they open
    // shows exactly this commit.
    for (const work of works) work.done(undefined);
    this.#running = false;
    this.#pump();
  }

  /** Rule L3: a commit counts only after a read on a fresh transaction has seen it. */
  #verifyCommit(counter: number): Error | undefined {
    try {
      this.#environment.refresh();
      const found = commitCounter(this.#commitTable);
      if (found === counter) return undefined;
      return new Error(
        `commit ${counter} to ${this.#environment.path} is missing: the file is at commit ${found}`,
      );
    } catch (cause) {
      return new Error(`${this.#environment.path} cannot be read after commit ${counter}`, { cause });
    }
  }

  #fail(works: readonly Work[], failure: Error): void {
    this.#failure = failure;
    const lost = [...works, ...this.#queue];
    this.#queue = [];
    for (const work of lost) work.done(failure);
    this.#pump();
  }

  #end(): void {
    if (this.#closing === undefined || this.#closed) return;
    this.#closed = true;
    this.#preallocator.close();
    this.#closing();
  }
}
