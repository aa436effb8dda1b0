import { delayDrain } from '../calls/pending.ts';
import { setTimer } from '../calls/timer.ts';
import { AbortedError, ClosedError, errorOf } from '../errors.ts';
import { TIMER_MS_MAX } from '../leases/lease.ts';
import { checkOptions } from '../options/check.ts';
import { type CallOptions, timeoutOf, watchSignal } from '../promise-operations.ts';
import { warnOnce } from '../warnings.ts';
import { type AttemptContext, errorText, runAttempt } from './attempt.ts';
import { Claim, isTransient } from './claim.ts';
import { DueTimers } from './due-timers.ts';
import { IdleLock } from './idle-lock.ts';
import type { Timer } from './layout.ts';
import { callRules, type WorkSettings } from './options.ts';
import { clusterNow, sleep } from './time.ts';
import type { QueueWorker } from './types.ts';

const CLAIMS_AT_ONCE_MAX = 64;
/** How often the holder of the idle lock scans. */
const HOLDER_POLL_MS = 1_000;
/** The other idle workers scan once in one to two such periods, because the holder may be unable to take a job. */
const WAITER_POLL_MS = 4_000;
const ERROR_PAUSE_MS = 500;

function isLostRace(result: PromiseSettledResult<boolean>): boolean {
  return result.status === 'fulfilled' && !result.value;
}

/** Claims jobs while it has free slots, and runs each in the background. */
export class Worker<T> implements QueueWorker {
  readonly done: Promise<void>;
  readonly #context: AttemptContext<T>;
  readonly #settings: WorkSettings;
  readonly #timers: DueTimers;
  readonly #idle: IdleLock;
  readonly #running = new Map<Claim, Promise<void>>();
  /** Aborts when the worker stops claiming. */
  readonly #stopped = new AbortController();
  /** Codes of the unreadable records that have been reported. Every scan can meet them again. */
  readonly #reported = new Set<string>();
  /** Why the worker has given up its running jobs. */
  #abandoned: string | undefined;
  #failure: { readonly error: unknown } | undefined;
  /** The cluster's time at which an idle worker must scan again. */
  #scanAt = 0;
  #wake = (): void => {};
  #stopWaiting = (): void => {};

  constructor(context: Omit<AttemptContext<T>, 'report'>, settings: WorkSettings) {
    const { scope } = context;
    this.#context = { ...context, report: (error, claim) => this.#report(error, claim) };
    this.#settings = settings;
    this.#timers = new DueTimers(scope, this.#stopped.signal, (error) => {
      if (!this.#reported.has(error.code)) this.#report(error);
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
    const drain = (): Promise<void> => this.close();
    delayDrain(scope.core, drain, true);
    // The listeners of a job's signal are the application's code, so they run outside the core.
    const ignoreClose = scope.core.onClosed((reason) => {
      void Promise.resolve().then(() => this.#onOwnError(errorOf(reason)));
    });
    const abandoned = new Promise<void>((resolve) => {
      this.#stopWaiting = resolve;
    });
    this.done = Promise.race([this.#work(), abandoned]).then(() => {
      delayDrain(scope.core, drain, false);
      ignoreClose();
      if (this.#failure !== undefined) throw this.#failure.error;
    });
    // `onError` has received the error too.
    this.done.catch(() => {});
  }

  async close(options: CallOptions = {}): Promise<void> {
    checkOptions('close', options, callRules);
    const timeoutMs = timeoutOf(options) ?? Number.POSITIVE_INFINITY;
    const giveUp = (): void => this.#abandon('its worker was closed');
    const unwatch = watchSignal(options.signal, { giveUp });
    const cancel =
      timeoutMs > TIMER_MS_MAX ? undefined : setTimer(this.#context.scope.core, timeoutMs, giveUp);
    this.#stop();
    if (options.signal?.aborted === true) giveUp();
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
        await sleep(this.#context.scope.core, ERROR_PAUSE_MS, signal);
      }
    }
    await Promise.all([this.#idle.leave(), ...this.#running.values()]);
  }

  get #freeSlots(): number {
    return this.#settings.concurrency - this.#running.size;
  }

  async #claimOrWait(): Promise<void> {
    this.#scanAt = Number.POSITIVE_INFINITY;
    const { timers, hasMore, now } = await this.#timers.choose(Math.min(this.#freeSlots, CLAIMS_AT_ONCE_MAX));
    if (this.#stopped.signal.aborted) return;
    // Every claim must have settled before the worker counts its slots again, or stops.
    const results = await Promise.allSettled(timers.map((timer) => this.#claim(timer)));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    if (hasMore || this.#freeSlots === 0) void this.#idle.leave();
    else if (timers.length === 0 || (!this.#idle.isHeld && results.every(isLostRace)))
      await this.#waitForJob(now);
  }

  /** Returns false if another worker was faster. */
  async #claim(timer: Timer): Promise<boolean> {
    const claim = await Claim.take(this.#context.scope, timer, this.#settings.ttl, this.#stopped.signal);
    if (claim === 'running') this.#timers.skip(timer.id);
    else if (claim === 'stray') this.#timers.skipStray(timer);
    else this.#timers.noteRace(claim !== 'taken');
    if (typeof claim === 'string') return claim !== 'taken';
    if (this.#abandoned !== undefined) claim.abandon(this.#abandoned);
    const attempt = runAttempt(this.#context, claim)
      .catch((error) => error instanceof ClosedError || this.#report(error, claim))
      .then(() => {
        this.#running.delete(claim);
        this.#wake();
      });
    this.#running.set(claim, attempt);
    return true;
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
    this.#wake();
  }

  #abandon(why: string): void {
    this.#abandoned ??= why;
    this.#stop();
    for (const claim of this.#running.keys()) claim.abandon(why);
    this.#stopWaiting();
  }

  #onOwnError(error: unknown): void {
    if (error instanceof ClosedError) this.#abandon('the client was closed');
    if (this.#abandoned !== undefined || error instanceof AbortedError) return;
    this.#report(error);
    if (isTransient(error)) return;
    this.#failure = { error };
    this.#abandon('an error has stopped its worker');
  }

  #report(error: unknown, claim?: Claim): void {
    const { onError } = this.#settings;
    const warn = (what: string, thrown: unknown): void =>
      warnOnce(
        'FLOTILLA_QUEUE_ERROR',
        `${what} "${this.#context.scope.keys.describe('')}": ${errorText(thrown)}`,
      );
    if (onError === undefined) warn(claim === undefined ? 'a worker failed in' : 'a job failed in', error);
    else {
      const call = async () => onError(error, claim && { id: claim.id, attempt: claim.state.attempt });
      call().catch((thrown) => warn('onError failed in', thrown));
    }
  }
}
