import { equalBytes, quote } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { setTimer } from '../calls/timer.ts';
import { ConflictError, LeaseLostError } from '../errors.ts';
import { KeySpace } from '../key-space.ts';
import { LOST_AT } from '../leases/lease.ts';
import { traced } from '../telemetry.ts';
import type { TransactionBuffer } from '../transactions/buffer.ts';
import { runTransaction } from '../transactions/run.ts';
import type { Tx, Write } from '../transactions/types.ts';
import type { Bytes } from '../values.ts';
import type { Commit } from './batch.ts';
import { currentFence, type Fence, ownFence } from './fence.ts';
import {
  encode,
  FAILURES,
  newTimer,
  PAYLOADS,
  POINTERS,
  RUNNING,
  type Timer,
  type TimerState,
} from './layout.ts';
import { respellPointer } from './pointer-spelling.ts';
import { clusterNow } from './time.ts';
import { repeat, replace, type Transition } from './transition.ts';

/** A claimed job is due this long after its running record should have expired. */
const EXPIRY_MARGIN_MS = 100;
/** The share of the TTL after which a claim is renewed. */
const RENEWED_AT = 1 / 3;
/** The process has stalled if a timer of the claim is late by this share of the TTL. */
const STALL = 1 / 10;
/** The share of the TTL after a stall during which the loss of the claim does not abort the signal. */
const GRACE = 1 / 3;
/** A job runs alone after this many of its claims have expired in a row. A single one rarely is the fault of any job. */
export const ALONE_AFTER_CRASHES = 2;
const LATE = 'its claim was not renewed in time';
const TAKEN = 'the job was removed, or another worker has taken it';
const GONE = 'the job was removed, or another attempt has completed it';

function pointTo({ id, at }: Timer): Write {
  return { type: 'put', key: POINTERS + id, value: encode({ at }) };
}

/** Returns the transition of a claim or a renewal. */
async function holding(scope: Scope, id: string, state: TimerState, ttl: number) {
  const successor = newTimer(scope, id, (await clusterNow(scope)) + ttl + EXPIRY_MARGIN_MS, state);
  const running: Write = { type: 'put', key: RUNNING + id, value: successor.value, ttl };
  return { successor, writes: [pointTo(successor), running] };
}

/** What a worker writes into its claims. */
export interface Claimant {
  readonly name: string | undefined;
  readonly ttl: number;
  /** Whether it runs several jobs at once. */
  readonly isShared: boolean;
}

/** Why a job was not claimed. */
export type Refusal = 'taken' | 'running' | 'stray';

/** How many claims of a due job have expired in a row. */
export function crashesOf({ state: { crashes = 0, running } }: Timer): number {
  return running === true ? crashes + 1 : crashes;
}

/** One worker's right to run a job. Every change checks the timer that the claim wrote last, so a lost claim can only complete the job. */
export class Claim {
  readonly id: string;
  readonly #scope: Scope;
  readonly #ttl: number;
  readonly #lost = new AbortController();
  /** The timer that the claim has replaced. */
  readonly #origin: Timer;
  #timer: Timer;
  #onLost: (reason: unknown) => void = () => {};
  /** Whether the handler has read its signal. */
  #isWatched = false;
  /** Whether the timer for a late renewal has fired. */
  #isLate = false;
  /** The monotonic time at which the last successful claim or renewal was first sent. */
  #sentAtMs: number;
  #graceUntilMs = Number.NEGATIVE_INFINITY;
  #renewal: Promise<void> | undefined;
  #isRenewing = true;
  #hasEnded = false;
  /** Whether the worker has put the job back or failed it, as after a timeout. */
  #isGivenUp = false;
  #cancelTimers: (() => void)[] = [];

  /**
   * Claims a due job, which counts an attempt. Returns `taken` if its timer has changed, and `running` if an earlier
   * claim has not expired by the clock of the stores. Returns `stray` if the job's pointer does not name the timer.
   */
  static async take(
    scope: Scope,
    timer: Timer,
    claimant: Claimant,
    stopped: AbortSignal,
    commit: Commit | undefined,
  ): Promise<Claim | Refusal> {
    const { name, ttl, isShared } = claimant;
    const { clock } = scope.core.ports;
    const { attempt, error, postponed } = timer.state;
    const state: TimerState = {
      attempt: attempt + 1,
      running: true,
      error,
      postponed,
      crashes: crashesOf(timer) || undefined,
      shared: isShared || undefined,
      startedAt: await clusterNow(scope),
      worker: name,
    };
    const next = await holding(scope, timer.id, state, ttl);
    const running = RUNNING + timer.id;
    const sentAtMs = clock.monoMs();
    const isWanted = (isInDoubt: boolean): boolean =>
      isInDoubt && !stopped.aborted && clock.monoMs() < sentAtMs + ttl;
    const pointer = { key: POINTERS + timer.id, value: encode({ at: timer.at }) };
    const checks = [pointer, { key: running, version: 0 }];
    // A restore can bring back a timer beside a failure record.
    const writes: Write[] = [...next.writes, { type: 'delete', key: FAILURES + timer.id }];
    const conflict = await replace(scope, timer, { ...next, checks, writes }, isWanted, commit);
    if (conflict?.key === pointer.key) {
      if ((await get(scope, timer.key, {})) === undefined) return 'taken';
      return (await respellPointer(scope, timer))
        ? await Claim.take(scope, timer, claimant, stopped, undefined)
        : 'stray';
    }
    if (conflict !== undefined) return conflict.key === running ? 'running' : 'taken';
    return new Claim(scope, timer, next.successor, ttl, sentAtMs);
  }

  private constructor(scope: Scope, origin: Timer, timer: Timer, ttl: number, sentAtMs: number) {
    this.id = timer.id;
    this.#origin = origin;
    this.#scope = scope;
    this.#timer = timer;
    this.#ttl = ttl;
    this.#sentAtMs = sentAtMs;
  }

  /** The state that the claim has written. */
  get state(): TimerState {
    return this.#timer.state;
  }

  /** Whether the previous claim expired in a worker that ran several jobs, so that another job may have been the cause. */
  get followsSharedCrash(): boolean {
    return this.#origin.state.running === true && this.#origin.state.shared === true;
  }

  get needsRenewal(): boolean {
    return this.#ageMs >= RENEWED_AT * this.#ttl;
  }

  /** Starts the renewals. */
  start(onLost: (reason: unknown) => void): void {
    this.#onLost = onLost;
    this.#schedule();
  }

  /** Returns the handler's signal. Until this is called, a late renewal does not end the claim, because it may still succeed. */
  watch(): AbortSignal {
    if (!this.#isWatched) {
      this.#isWatched = true;
      if (this.#isLate) this.#lose(LATE);
    }
    return this.#lost.signal;
  }

  /** Abandons the claim if it may expire soon. */
  checkAge(): void {
    if (this.#ageMs >= LOST_AT * this.#ttl) this.abandon(LATE);
  }

  throwIfLost(): void {
    this.#lost.signal.throwIfAborted();
  }

  /** Renews the claim, or waits for the renewal that is in progress. Never rejects. */
  renew(state: TimerState = this.state): Promise<void> {
    if (!this.#hasEnded) this.#renewal ??= this.#renew(state);
    return this.#renewal ?? Promise.resolve();
  }

  /** Records that no other job runs in the worker, so that a crash from now on is this job's own. */
  async markAlone(): Promise<void> {
    while (this.state.shared === true && !this.#hasEnded)
      await this.renew({ ...this.state, shared: undefined });
  }

  /** Aborts the signal and stops the renewals, unless the claim has ended. */
  abandon(why: string, cause?: unknown): void {
    if (this.#hasEnded) return;
    const reason = this.#lostError(why, cause);
    this.abort(reason);
    this.#onLost(reason);
  }

  abort(reason: unknown): void {
    this.#end();
    this.#lost.abort(reason);
  }

  /** Deletes the job in one transaction with the writes of `body`. `outer` is the scope of that transaction. */
  async complete<R>(outer: Scope, payloadVersion: number, body: (tx: Tx) => Promise<R>): Promise<R> {
    const inner = this.#scope.keys.within(outer.keys) as KeySpace;
    const run = async (tx: Tx, fence: () => Promise<Fence>): Promise<R> => {
      this.#resumeRenewals();
      // These come first, so that the body can add a job with the same ID.
      for (const kind of [PAYLOADS, POINTERS, RUNNING, FAILURES]) tx.delete(inner.stored(kind + this.id));
      const result = await body(tx);
      const { check, keys } = await fence();
      tx.check({ key: inner.stored(PAYLOADS + this.id), version: payloadVersion });
      tx.check({ ...check, key: inner.stored(check.key) });
      for (const key of keys) {
        const stored = this.#scope.keys.stored(key);
        if (!(tx as TransactionBuffer).writes.some((write) => equalBytes(write.key, stored)))
          tx.delete(inner.stored(key));
      }
      return result;
    };
    return await this.#completeBy(inner, (fence) =>
      traced(outer, 'transaction', runTransaction(outer, (tx) => run(tx, fence), {}) as Promise<R>),
    );
  }

  /** Deletes the job without other writes, so that `commit` may combine the change with others. */
  async delete(payloadVersion: number, commit: Commit): Promise<void> {
    const { id } = this;
    await this.#completeBy(KeySpace.root, async (fence) => {
      const { check, keys } = await fence();
      return await commit({
        id,
        checks: [{ key: PAYLOADS + id, version: payloadVersion }, check],
        writes: [...keys, PAYLOADS + id, POINTERS + id, RUNNING + id].map((key) => ({ type: 'delete', key })),
      });
    });
  }

  /**
   * Completes the job, whichever attempt has it now. `commit` must check the payload's version, which identifies the job and admits
   * one completion. `inner` maps the keys of the queue to those that its conflicts name.
   */
  async #completeBy<R>(inner: KeySpace, commit: (fence: () => Promise<Fence>) => Promise<R>): Promise<R> {
    const isWanted = this.#forOneTtl();
    let hasMoved = false;
    let last: Fence | undefined;
    const fence = async (): Promise<Fence> => {
      await this.#pauseRenewals();
      const isLate = hasMoved || this.#ageMs >= this.#ttl;
      last = isLate ? await currentFence(this.#scope, this.#timer) : ownFence(this.#timer);
      if (this.#isGivenUp) throw this.#lostError('its worker has given it up', undefined);
      return last;
    };
    const isConflictAt = (error: unknown, key: Bytes): error is ConflictError =>
      error instanceof ConflictError && error.key === inner.describe(key);
    const follow = async (): Promise<R> => {
      for (;;) {
        try {
          return await commit(fence);
        } catch (error) {
          if (last === undefined || !isConflictAt(error, last.check.key) || !isWanted()) throw error;
          hasMoved = true;
        }
      }
    };
    try {
      const result = await repeat(this.#scope, isWanted, follow);
      this.#end();
      return result;
    } catch (error) {
      // A body that adds the job's ID twice expects the version 0.
      if (isConflictAt(error, PAYLOADS + this.id) && error.expected !== 0) {
        this.abandon(GONE);
        throw this.#lostError(GONE, error);
      }
      this.#resumeRenewals();
      throw error;
    }
  }

  /** Puts the job back, to be due after `delayMs`. Returns false if the job belongs to another attempt. */
  release(delayMs: number, state: TimerState): Promise<boolean> {
    return this.#putBack((now) => now + delayMs, state);
  }

  /** Gives the job the due time and the state that it had before the claim. Its new token still excludes all earlier claims. */
  undo(): Promise<boolean> {
    const { attempt, running, error, postponed, crashes, shared } = this.#origin.state;
    return this.#putBack(() => this.#origin.at, { attempt, running, error, postponed, crashes, shared });
  }

  #putBack(dueAt: (now: number) => number, state: TimerState): Promise<boolean> {
    return this.#finish((now) => {
      const successor = newTimer(this.#scope, this.id, dueAt(now), state);
      return { successor, writes: [pointTo(successor)] };
    });
  }

  /** Replaces the timer with a failure record. Returns false if the job belongs to another attempt. */
  fail(attempt: number, error: string): Promise<boolean> {
    return this.#finish((at) => ({
      successor: { key: FAILURES + this.id, value: encode({ attempt, at, error }) },
      writes: [{ type: 'delete', key: POINTERS + this.id }],
    }));
  }

  async #finish(transitionAt: (now: number) => Transition): Promise<boolean> {
    this.#end();
    this.#isGivenUp = true;
    await this.#renewal;
    const { successor, writes } = transitionAt(await clusterNow(this.#scope));
    const all: Write[] = [...writes, { type: 'delete', key: RUNNING + this.id }];
    return (
      (await replace(this.#scope, this.#timer, { successor, writes: all }, this.#forOneTtl())) === undefined
    );
  }

  get #ageMs(): number {
    return this.#scope.core.ports.clock.monoMs() - this.#sentAtMs;
  }

  /** Allows repeats for one TTL, after which the job is due again. It counts from the first failure, which a stall may have caused. */
  #forOneTtl(): () => boolean {
    const { clock } = this.#scope.core.ports;
    let untilMs: number | undefined;
    return () => {
      untilMs ??= clock.monoMs() + this.#ttl;
      return clock.monoMs() < untilMs;
    };
  }

  #lostError(why: string, cause: unknown): LeaseLostError {
    const job = `the job ${quote(this.id)} in ${quote(this.#scope.keys.describe(''))}`;
    return new LeaseLostError(
      `attempt ${this.state.attempt} of ${job} has lost its claim because ${why}: stop its work`,
      {
        details: { id: this.id },
        cause,
      },
    );
  }

  #clearTimers(): void {
    for (const cancel of this.#cancelTimers.splice(0)) cancel();
  }

  #end(): void {
    this.#hasEnded = true;
    this.#clearTimers();
  }

  #schedule(): void {
    this.#clearTimers();
    this.#isLate = false;
    if (this.#hasEnded) return;
    this.#atAge(LOST_AT * this.#ttl, () => {
      this.#isLate = true;
      if (this.#isWatched) this.#lose(LATE);
    });
    this.#atAge(RENEWED_AT * this.#ttl, () => {
      if (this.#isRenewing) void this.renew();
    });
  }

  #atAge(ageMs: number, action: () => void): void {
    const { core } = this.#scope;
    const fire = (): void => {
      if (this.#ageMs >= ageMs + STALL * this.#ttl) this.#graceUntilMs = core.deadlineMs(GRACE * this.#ttl);
      action();
    };
    this.#cancelTimers.push(setTimer(core, Math.max(0, Math.ceil(ageMs - this.#ageMs)), fire));
  }

  /**
   * Abandons the claim, but not directly after a stall. Nothing tells whether a handler that returns after the abort has finished,
   * so it first gets time to return, and the renewal gets time to succeed.
   */
  #lose(why: string, cause?: unknown): void {
    const leftMs = this.#graceUntilMs - this.#scope.core.ports.clock.monoMs();
    if (leftMs <= 0 || !this.#isWatched) this.abandon(why, cause);
    else if (!this.#hasEnded) this.#atAge(this.#ageMs + leftMs, () => this.#lose(why, cause));
  }

  /** A renewal replaces the timer, so it must not overlap a commit that checks the timer. */
  async #pauseRenewals(): Promise<void> {
    this.#isRenewing = false;
    await this.#renewal;
  }

  /** If an earlier commit was applied after all, the next renewal fails its check and changes nothing. */
  #resumeRenewals(): void {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    this.#schedule();
  }

  async #renew(state: TimerState): Promise<void> {
    const scope = this.#scope;
    try {
      const next = await holding(scope, this.id, state, this.#ttl);
      const sentAtMs = scope.core.ports.clock.monoMs();
      if ((await replace(scope, this.#timer, next, this.#forOneTtl())) !== undefined)
        return this.#lose(TAKEN);
      this.#timer = next.successor;
      this.#sentAtMs = sentAtMs;
      this.#schedule();
    } catch (error) {
      this.#lose('its claim could not be renewed', error);
    } finally {
      this.#renewal = undefined;
    }
  }
}
