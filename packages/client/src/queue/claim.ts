import { equalBytes, FlotillaError } from '@flotilla/base';
import { type Scope, uncongested } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { setTimer } from '../calls/timer.ts';
import { ConflictError, LeaseLostError, SessionExpiredError } from '../errors.ts';
import type { KeySpace } from '../key-space.ts';
import { LOST_AT } from '../leases/lease.ts';
import { traced } from '../telemetry.ts';
import type { TransactionBuffer } from '../transactions/buffer.ts';
import { runAtomic, runTransaction } from '../transactions/run.ts';
import type { Check, ListingTx, Write } from '../transactions/types.ts';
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
import { clusterNow, sleep } from './time.ts';

/** A claimed job is due this long after its running record should have expired. */
const EXPIRY_MARGIN_MS = 100;
const RETRY_MS = 100;
const TAKEN = 'the job was removed, or another worker has taken it';

/** Whether the same call may succeed later. */
export function isTransient(error: unknown): error is FlotillaError {
  return error instanceof SessionExpiredError || (error instanceof FlotillaError && error.retry !== 'never');
}

/**
 * Repeats a call after transient errors, while `isWanted`. `call` receives the first error whose outcome was unknown.
 * That error is thrown in place of a later one, which would claim that nothing was applied.
 */
export async function repeat<T>(
  { core }: Scope,
  isWanted: (isInDoubt: boolean) => boolean,
  call: (doubt: FlotillaError | undefined) => Promise<T>,
): Promise<T> {
  let doubt: FlotillaError | undefined;
  for (;;) {
    try {
      return await call(doubt);
    } catch (error) {
      if (isTransient(error) && error.outcome === 'unknown') doubt ??= error;
      if (!isTransient(error) || !isWanted(doubt !== undefined)) throw doubt ?? error;
      await sleep(core, RETRY_MS + core.ports.random.below(RETRY_MS));
    }
  }
}

/** A change of a job's state, which replaces its timer. */
interface Transition {
  readonly checks?: readonly Check[];
  /** The record that takes the timer's place. Its value is unique, so it shows whether the transition was applied. */
  readonly successor: { readonly key: Timer['key']; readonly value: string };
  readonly writes: readonly Write[];
}

/** Applies a transition if the timer is unchanged, and otherwise returns the conflict. */
function replace(
  scope: Scope,
  timer: Timer,
  { checks = [], successor: { key, value }, writes }: Transition,
  isWanted: (isInDoubt: boolean) => boolean,
): Promise<ConflictError | undefined> {
  const request = {
    checks: [{ key: timer.key, value: timer.value }, ...checks],
    writes: [{ type: 'delete', key: timer.key }, { type: 'put', key, value }, ...writes] as const,
  };
  return repeat(scope, isWanted, async (doubt) => {
    const through = uncongested(scope);
    try {
      await traced(scope, 'atomic', runAtomic(through, request, {}));
      return undefined;
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
      return doubt !== undefined && (await get(through, key, {}))?.text() === value ? undefined : error;
    }
  });
}

function pointTo({ id, at }: Timer): Write {
  return { type: 'put', key: POINTERS + id, value: encode({ at }) };
}

/** Returns the transition of a claim or a renewal. */
async function holding(scope: Scope, id: string, state: TimerState, ttl: number) {
  const successor = newTimer(scope, id, (await clusterNow(scope)) + ttl + EXPIRY_MARGIN_MS, state);
  const running: Write = { type: 'put', key: RUNNING + id, value: successor.value, ttl };
  return { successor, writes: [pointTo(successor), running] };
}

/** One worker's right to run a job. Every change checks the timer that the claim wrote last, so a lost claim changes nothing. */
export class Claim {
  readonly id: string;
  /** The state that the claim has written. */
  readonly state: TimerState;
  readonly #scope: Scope;
  readonly #ttl: number;
  readonly #lost = new AbortController();
  #timer: Timer;
  /** The monotonic time at which the last successful claim or renewal was first sent. */
  #sentAtMs: number;
  #renewal: Promise<void> | undefined;
  #isRenewing = true;
  #hasEnded = false;
  #cancelTimers: (() => void)[] = [];

  /**
   * Claims a due job, which counts an attempt. Returns `taken` if its timer has changed, and `running` if an earlier
   * claim has not expired by the clock of the stores. Returns `stray` if the job's pointer does not name the timer.
   */
  static async take(
    scope: Scope,
    timer: Timer,
    ttl: number,
    stopped: AbortSignal,
  ): Promise<Claim | 'taken' | 'running' | 'stray'> {
    const { clock } = scope.core.ports;
    const { attempt, error, postponed } = timer.state;
    const state = { attempt: attempt + 1, running: true, error, postponed } as const;
    const next = await holding(scope, timer.id, state, ttl);
    const running = RUNNING + timer.id;
    const sentAtMs = clock.monoMs();
    const isWanted = (isInDoubt: boolean): boolean =>
      isInDoubt && !stopped.aborted && clock.monoMs() < sentAtMs + ttl;
    const pointer = { key: POINTERS + timer.id, value: encode({ at: timer.at }) };
    const checks = [pointer, { key: running, version: 0 }];
    // A restore can bring back a timer beside a failure record.
    const writes: Write[] = [...next.writes, { type: 'delete', key: FAILURES + timer.id }];
    const conflict = await replace(scope, timer, { ...next, checks, writes }, isWanted);
    if (conflict?.key === pointer.key)
      return (await get(scope, timer.key, {})) === undefined ? 'taken' : 'stray';
    if (conflict !== undefined) return conflict.key === running ? 'running' : 'taken';
    return new Claim(scope, next.successor, ttl, sentAtMs);
  }

  private constructor(scope: Scope, timer: Timer, ttl: number, sentAtMs: number) {
    this.id = timer.id;
    this.state = timer.state;
    this.#scope = scope;
    this.#timer = timer;
    this.#ttl = ttl;
    this.#sentAtMs = sentAtMs;
  }

  /** Checks the clock too, because after a pause of the process the caller may run before the timers. */
  get signal(): AbortSignal {
    if (this.#ageMs >= LOST_AT * this.#ttl) this.abandon('its claim was not renewed in time');
    return this.#lost.signal;
  }

  /** Starts the renewals. A claim whose reply was late is renewed first, so that its attempt is not wasted. */
  async start(): Promise<void> {
    if (this.#ageMs >= this.#ttl / 3) await this.#renew();
    else this.#schedule();
  }

  /** Aborts the signal and stops the renewals. */
  abandon(why: string, cause?: unknown): void {
    if (this.#hasEnded) return;
    this.#end();
    this.#lost.abort(this.#lostError(why, cause));
  }

  /**
   * Deletes the job in one transaction with the writes of `body`. `outer` is the scope of that transaction. The payload's
   * version is checked too, because a restore can leave a job with two timers.
   */
  async complete<R>(outer: Scope, payloadVersion: number, body: (tx: ListingTx) => Promise<R>): Promise<R> {
    const inner = this.#scope.keys.within(outer.keys) as KeySpace;
    const payloadKey = inner.stored(PAYLOADS + this.id);
    const run = async (tx: ListingTx): Promise<R> => {
      this.#resumeRenewals();
      // These come first, so that the body can add a job with the same ID.
      for (const kind of [PAYLOADS, POINTERS, RUNNING]) tx.delete(inner.stored(kind + this.id));
      const result = await body(tx);
      await this.#pauseRenewals();
      const key = inner.stored(this.#timer.key);
      tx.check({ key, value: this.#timer.value });
      tx.check({ key: payloadKey, version: payloadVersion });
      const stored = this.#scope.keys.stored(this.#timer.key);
      if (!(tx as TransactionBuffer).writes.some((write) => equalBytes(write.key, stored))) tx.delete(key);
      return result;
    };
    try {
      const commit = () => traced(outer, 'transaction', runTransaction(outer, run, {}) as Promise<R>);
      const result = await repeat(outer, this.#forOneTtl(), commit);
      this.#end();
      return result;
    } catch (error) {
      const own = [this.#timer.key, PAYLOADS + this.id].map((key) => inner.describe(key));
      if (error instanceof ConflictError && error.expected !== 0 && own.includes(error.key)) {
        this.abandon(TAKEN);
        throw this.#lostError(TAKEN, error);
      }
      this.#resumeRenewals();
      throw error;
    }
  }

  /** Puts the job back, to be due after `delayMs`. Returns false if the job belongs to another attempt. */
  release(delayMs: number, state: TimerState): Promise<boolean> {
    return this.#finish((now) => {
      const successor = newTimer(this.#scope, this.id, now + delayMs, state);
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

  /** After one TTL the job is due again anyway. */
  #forOneTtl(): () => boolean {
    const { clock } = this.#scope.core.ports;
    const untilMs = clock.monoMs() + this.#ttl;
    return () => clock.monoMs() < untilMs;
  }

  #lostError(why: string, cause: unknown): LeaseLostError {
    const job = `the job ${JSON.stringify(this.id)} in "${this.#scope.keys.describe('')}"`;
    return new LeaseLostError(
      `attempt ${this.state.attempt} of ${job} has ended because ${why}: stop its work`,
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
    if (this.#hasEnded) return;
    const after = (share: number, action: () => void): (() => void) =>
      setTimer(this.#scope.core, Math.max(0, share * this.#ttl - this.#ageMs), action);
    this.#cancelTimers = [
      after(LOST_AT, () => this.abandon('its claim was not renewed in time')),
      after(1 / 3, () => {
        if (this.#isRenewing) this.#renewal ??= this.#renew();
      }),
    ];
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

  async #renew(): Promise<void> {
    const scope = this.#scope;
    try {
      const next = await holding(scope, this.id, this.state, this.#ttl);
      const sentAtMs = scope.core.ports.clock.monoMs();
      if ((await replace(scope, this.#timer, next, this.#forOneTtl())) !== undefined)
        return this.abandon(TAKEN);
      this.#timer = next.successor;
      this.#sentAtMs = sentAtMs;
      this.#schedule();
    } catch (error) {
      this.abandon('its claim could not be renewed', error);
    } finally {
      this.#renewal = undefined;
    }
  }
}
