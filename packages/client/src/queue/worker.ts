import { BusySet, quote } from '@flotilla/base';
import { delayDrain } from '../calls/pending.ts';
import { get } from '../calls/single-key.ts';
import { setTimer, sleep } from '../calls/timer.ts';
import { AbortedError, ClosedError, errorOf } from '../errors.ts';
import { TIMER_MS_MAX } from '../leases/lease.ts';
import { checkOptions, limitArguments } from '../options/check.ts';
import { type CallOptions, timeoutOf, watchSignal } from '../promise-operations.ts';
import { Attempt, type AttemptContext, type WorkSource } from './attempt.ts';
import { Batch } from './batch.ts';
import { ALONE_AFTER_CRASHES, Claim, type Claimant, crashesOf, type Refusal } from './claim.ts';
import { DueTimers } from './due-timers.ts';
import { IdleLock } from './idle-lock.ts';
import { PAYLOADS, type Timer } from './layout.ts';
import { callRules, type WorkSettings } from './options.ts';
import { type Planner, plannersOf } from './planners.ts';
import { Reporter } from './reporter.ts';
import { Stalls } from './stalls.ts';
import { clusterNow } from './time.ts';
import { canRetryCall } from './transition.ts';
import { Turns } from './turns.ts';
import type { QueueWorker } from './types.ts';

const CLAIMS_AT_ONCE_MAX = 64;
/** How often the holder of the idle lock scans. */
const HOLDER_POLL_MS = 1_000;
/** The other idle workers scan once in one to two such periods, because the holder may be unable to take a job. */
const WAITER_POLL_MS = 4_000;
const ERROR_PAUSE_MS = 500;
/** How long a worker that gives up its jobs waits until they are handed back. */
const HAND_BACK_MS = 1_000;
const CLOSED = 'its worker was closed';

function isLostRace(result: PromiseSettledResult<unknown>): boolean {
  return result.status === 'fulfilled' && result.value === 'taken';
}

function endOf(attempts: readonly { readonly ended: Promise<void> }[]): Promise<unknown> {
  return Promise.all(attempts.map(({ ended }) => ended));
}

/** Claims jobs while it has free slots, and runs each in the background. */
export class Worker<T> implements QueueWorker {
  readonly done: Promise<void>;
  readonly #context: AttemptContext<T>;
  readonly #settings: WorkSettings;
  readonly #timers: DueTimers;
  readonly #idle: IdleLock;
  readonly #claimant: Claimant;
  readonly #attempts = new BusySet<Attempt<T>>();
  /** Aborts when the worker stops claiming. */
  readonly #stopped = new AbortController();
  /** Codes of the unreadable records that have been reported. Every scan can meet them again. */
  readonly #reported = new Set<string>();
  /** Whether the worker has given up its running jobs. */
  #hasGivenUp = false;
  /** Whether the last claim was for a job that runs alone. */
  #ranAlone = false;
  #failure: { readonly error: unknown } | undefined;
  /** The cluster's time at which an idle worker must scan again. */
  #scanAt = 0;
  #wake = (): void => {};
  #stopWaiting = (): void => {};
  #cancelWait = (): void => {};

  constructor(source: WorkSource<T>, settings: WorkSettings) {
    const { scope } = source;
    const { concurrency, ttl, timeout, onError } = settings;
    const reporter = new Reporter(scope, onError);
    this.#context = {
      ...source,
      ttl,
      timeout,
      reporter,
      turns: new Turns(scope.core),
      stalls: new Stalls(scope.core),
      batch: new Batch(scope),
      onOwnError: (error) => this.#onOwnError(error),
      // The other handlers of this turn return first, so that one batch refills all their slots.
      onCompleting: () => scope.core.ports.timers.soon(() => this.#wake()),
    };
    this.#claimant = { name: scope.core.ports.processName?.(), ttl, isShared: concurrency > 1 };
    this.#settings = settings;
    const isOwn = (id: string): boolean => this.#attempts.list().some((attempt) => attempt.id === id);
    this.#timers = new DueTimers(scope, this.#stopped.signal, isOwn, (error) => {
      if (!this.#reported.has(error.code)) reporter.report(error);
      this.#reported.add(error.code);
    });
    this.#idle = new IdleLock(scope, {
      onTurn: () => this.#scanBy(0),
      onTimer: (at) => {
        this.#timers.rewind(at);
        this.#scanBy(at);
      },
      onError: (error) => this.#onOwnError(error),
    });
    // The jobs must be handed back before the client closes.
    const drain = (timeoutMs: number): Promise<void> =>
      this.#close(timeoutMs - Math.min(HAND_BACK_MS, timeoutMs / 4));
    delayDrain(scope.core, drain, true);
    // The listeners of a job's signal are the application's code, so they run outside the core.
    const ignoreClose = scope.core.onClosed((reason) => {
      void Promise.resolve().then(() => {
        this.#onOwnError(errorOf(reason));
        this.#onClientClosed();
      });
    });
    const planner: Planner = {
      hasRunningJobs: () => this.#attempts.size > 0,
      isWatching: () => this.#idle.isWatching,
      dueAt: (signal) => this.#timers.firstAt(signal),
    };
    plannersOf(scope.core).add(planner);
    const waited = new Promise<void>((resolve) => {
      this.#stopWaiting = resolve;
    });
    this.done = Promise.race([this.#work(), waited]).then(() => {
      this.#cancelWait();
      delayDrain(scope.core, drain, false);
      plannersOf(scope.core).delete(planner);
      ignoreClose();
      if (this.#failure !== undefined) throw this.#failure.error;
    });
    // The error has been reported too.
    this.done.catch(() => {});
  }

  async close(options: CallOptions = {}): Promise<void> {
    checkOptions('close', options, callRules);
    await this.#close(timeoutOf(options) ?? Number.POSITIVE_INFINITY, options.signal);
  }

  async #close(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const giveUp = (): void => this.#giveUp(CLOSED);
    const unwatch = watchSignal(signal, { giveUp });
    const cancel =
      timeoutMs > TIMER_MS_MAX ? undefined : setTimer(this.#context.scope.core, timeoutMs, giveUp);
    this.#stop();
    if (signal?.aborted === true) giveUp();
    await this.done.catch(() => {});
    unwatch();
    cancel?.();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #work(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        if (this.#freeSlots > 0) await this.#claimOrWait();
        else await this.#woken();
      } catch (error) {
        this.#onOwnError(error);
        // Another worker may be able to take the jobs.
        void this.#idle.leave();
        this.#timers.forgetAhead();
        await sleep(this.#context.scope.core, ERROR_PAUSE_MS, signal);
      }
    }
    await Promise.all([this.#idle.leave(), endOf(this.#attempts.list())]);
  }

  get #completing(): Attempt<T>[] {
    return this.#attempts.list().filter(({ isCompleting }) => isCompleting);
  }

  /** The slot of a completing job counts as free, so that the next claim shares a commit with that completion. */
  get #freeSlots(): number {
    return this.#settings.concurrency - this.#attempts.size + this.#completing.length;
  }

  async #claimOrWait(): Promise<void> {
    this.#scanAt = Number.POSITIVE_INFINITY;
    const { timers, hasMore, now } = await this.#timers.choose(Math.min(this.#freeSlots, CLAIMS_AT_ONCE_MAX));
    if (this.#stopped.signal.aborted) return;
    if (timers.length === 0) return await this.#waitForJob(now);
    // Free slots do not mean that the process is idle. The release is sent before a handler can block the event loop.
    void this.#idle.leave();
    const suspect = timers.find((timer) => this.#mustRunAlone(timer));
    const others = timers.filter((timer) => !this.#mustRunAlone(timer));
    if (suspect !== undefined) this.#timers.forgetAhead();
    // Jobs that run alone take turns with the others.
    this.#ranAlone = suspect !== undefined && (!this.#ranAlone || others.length === 0);
    if (suspect !== undefined && this.#ranAlone) return await this.#runAlone(suspect);
    // A handler that blocks or kills the process must not hold up the completion of finished work.
    const after = endOf(this.#completing);
    // Every claim must have settled before the worker counts its slots again, or stops.
    const results = await Promise.allSettled(others.map((timer) => this.#claim(timer, after, false)));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    if (!hasMore && suspect === undefined && results.every(isLostRace)) await this.#waitForJob(now);
  }

  #mustRunAlone(timer: Timer): boolean {
    return this.#claimant.isShared && crashesOf(timer) >= ALONE_AFTER_CRASHES;
  }

  /** Runs a job after the worker's other jobs, and claims none beside it. */
  async #runAlone(timer: Timer): Promise<void> {
    const others = endOf(this.#attempts.list());
    const { promise: started, resolve: start } = Promise.withResolvers<void>();
    const attempt = await this.#claim(timer, started, true);
    if (typeof attempt === 'string') return;
    this.#context.reporter.report(
      new Error(
        `the job ${quote(timer.id)} runs alone, and other jobs wait: its workers have died or their event loops were blocked; if this recurs, lower the concurrency`,
      ),
    );
    await this.#pauseUntil(Promise.race([others, attempt.ended]));
    start();
    await this.#pauseUntil(attempt.ended);
  }

  /** Without a timeout, a handler may never end. The pause then lasts at most one TTL. */
  #pauseUntil(end: Promise<unknown>): Promise<unknown> {
    const { timeout, ttl } = this.#settings;
    if (timeout !== undefined) return end;
    return new Promise<void>((resolve) => {
      void end.then(setTimer(this.#context.scope.core, ttl, resolve)).then(resolve);
    });
  }

  async #claim(timer: Timer, after: Promise<unknown>, isAlone: boolean): Promise<Attempt<T> | Refusal> {
    const { scope, batch } = this.#context;
    const { signal } = this.#stopped;
    const payload = get(scope, PAYLOADS + timer.id, {});
    // Only an attempt needs the result.
    payload.catch(() => {});
    // A lost race would cost the whole batch another round trip.
    const commit = this.#timers.hasCompetitors ? undefined : batch.commit;
    const claim = await Claim.take(scope, timer, this.#claimant, signal, commit);
    if (claim === 'running') this.#timers.skip(timer.id);
    else if (claim === 'stray') this.#timers.skipStray(timer);
    else this.#timers.noteRace(claim !== 'taken');
    if (typeof claim === 'string') return claim;
    const attempt = new Attempt(this.#context, claim, { payload, after, isAlone });
    this.#attempts.add(attempt);
    void attempt.ended.then(() => {
      this.#attempts.delete(attempt);
      this.#wake();
    });
    if (signal.aborted) attempt.handBack(CLOSED);
    return attempt;
  }

  /** Waits until a job may be due. `scannedAt` is the time up to which the last scan has read. */
  async #waitForJob(scannedAt: number): Promise<void> {
    const { scope } = this.#context;
    const { signal } = this.#stopped;
    if (signal.aborted) return;
    this.#idle.enter();
    const pollMs = this.#idle.isHeld
      ? HOLDER_POLL_MS
      : WAITER_POLL_MS + scope.core.ports.random.below(WAITER_POLL_MS);
    const next = this.#idle.isHeld ? await this.#timers.nextAfter(scannedAt, pollMs) : undefined;
    this.#scanBy(next ?? scannedAt + pollMs);
    // The estimate of the cluster's time can step back.
    const untilMs = scope.core.deadlineMs(pollMs);
    for (;;) {
      const now = await clusterNow(scope, { signal });
      const leftMs = Math.min(this.#scanAt - now, untilMs - scope.core.ports.clock.monoMs());
      if (leftMs <= 0 || signal.aborted) return;
      const cancel = setTimer(scope.core, Math.ceil(leftMs), () => this.#wake());
      await this.#woken();
      cancel();
    }
  }

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #scanBy(at: number): void {
    if (at >= this.#scanAt) return;
    this.#scanAt = at;
    this.#wake();
  }

  #stop(): void {
    this.#stopped.abort();
    for (const attempt of this.#attempts) if (!attempt.hasStarted) attempt.handBack(CLOSED);
    this.#wake();
  }

  #giveUp(why: string): void {
    if (this.#hasGivenUp) return;
    this.#hasGivenUp = true;
    this.#stop();
    for (const attempt of this.#attempts) attempt.handBack(why);
    this.#cancelWait = setTimer(this.#context.scope.core, HAND_BACK_MS, this.#stopWaiting);
  }

  #onClientClosed(): void {
    this.#hasGivenUp = true;
    this.#stop();
    for (const attempt of this.#attempts) attempt.abandon('the client was closed');
    this.#stopWaiting();
  }

  #onOwnError(error: unknown): void {
    const { reporter, scope } = this.#context;
    if (error instanceof ClosedError) this.#onClientClosed();
    if (error instanceof ClosedError || error instanceof AbortedError) return;
    if (this.#failure !== undefined) return;
    if (canRetryCall(error) || this.#hasGivenUp) {
      if (!scope.core.isEnded) reporter.report(error);
      return;
    }
    this.#failure = { error };
    reporter.reportStop(error);
    this.#giveUp('an error has stopped its worker');
  }
}

limitArguments(Worker.prototype, {
  async: { close: 1 },
  sync: {},
});
