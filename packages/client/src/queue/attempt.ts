import { quote } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { setTimer } from '../calls/timer.ts';
import { ClosedError, DeadlineError, InvalidValueError, UnsupportedError } from '../errors.ts';
import { type JsonCodec, orThrow } from '../json/codec.ts';
import type { KeyRecord } from '../values.ts';
import type { Batch } from './batch.ts';
import { ALONE_AFTER_CRASHES, type Claim } from './claim.ts';
import { errorText } from './error-text.ts';
import { callHandler, type HandlerEnd } from './handler.ts';
import { isJobError } from './job-error.ts';
import { decodePayload, isUnreadable, PAYLOADS, type Payload } from './layout.ts';
import { DEFAULT_RETRIES } from './options.ts';
import type { Reporter } from './reporter.ts';
import type { Stalls } from './stalls.ts';
import { backoffMs } from './time.ts';
import { repeat } from './transition.ts';
import type { Turns } from './turns.ts';
import type { Job } from './types.ts';

/** What a queue gives to its worker. */
export interface WorkSource<T> {
  /** The scope of the `Db` that created the queue. */
  readonly outer: Scope;
  readonly scope: Scope;
  readonly codec: JsonCodec<T>;
  readonly handler: (job: Job<T>) => unknown;
}

/** What all attempts of a worker share. */
export interface AttemptContext<T> extends WorkSource<T> {
  readonly ttl: number;
  readonly timeout: number | undefined;
  readonly reporter: Reporter;
  readonly turns: Turns;
  readonly stalls: Stalls;
  readonly batch: Batch;
  /** Receives the error of a job that could not be handed back. */
  readonly onOwnError: (error: unknown) => void;
  /** Called when `isCompleting` becomes true. */
  readonly onCompleting: () => void;
}

export interface AttemptStart {
  /** A read of the payload that was sent with the claim. */
  readonly payload: Promise<KeyRecord | undefined>;
  /** The handler waits for it. */
  readonly after: Promise<unknown>;
  /** Whether the worker runs no other job beside this one. */
  readonly isAlone: boolean;
}

/** The share of the TTL for which a running handler keeps its slot after the loss of its claim. */
const LOST_SLOT = 1 / 3;

type Phase = 'waiting' | 'running' | 'completing' | 'failing' | 'handed back';

/** Runs a claimed job and records the result. If it cannot record it, the job returns after the TTL. */
export class Attempt<T> {
  /** Resolves when the attempt needs no slot any more. Its handler may still run, if it ignores its signal. */
  readonly ended: Promise<void>;
  readonly #context: AttemptContext<T>;
  readonly #claim: Claim;
  #phase: Phase = 'waiting';
  /** Without the payload the limit is unknown, so the next attempt applies it. */
  #retries: Omit<Payload, 'data'> = { ...DEFAULT_RETRIES, attempts: Number.POSITIVE_INFINITY };
  #isLost = false;
  /** Whether the event loop stalled while the handler ran, possibly because of other jobs. */
  #hasSharedStall = false;
  #end = (): void => {};

  constructor(context: AttemptContext<T>, claim: Claim, start: AttemptStart) {
    this.#context = context;
    this.#claim = claim;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
    claim.start((reason) => this.#onLost(reason));
    void this.#run(start)
      .catch((error) => this.#fail(error))
      .catch((error) => error instanceof ClosedError || this.#report(error))
      .then(() => this.#isHandedBack || this.#end());
  }

  get id(): string {
    return this.#claim.id;
  }

  get hasStarted(): boolean {
    return this.#phase !== 'waiting';
  }

  /** Whether the handler has returned, so that only the commit is left. */
  get isCompleting(): boolean {
    return this.#phase === 'completing';
  }

  /** Aborts the signal and undoes the claim, unless the result is already being recorded. */
  handBack(why: string): void {
    if (this.#phase !== 'waiting' && this.#phase !== 'running') return;
    this.#phase = 'handed back';
    this.#claim.abandon(why);
    void this.#claim.undo().catch(this.#context.onOwnError).then(this.#end);
  }

  /** Aborts the signal, and leaves the claim to expire. */
  abandon(why: string): void {
    this.#claim.abandon(why);
  }

  get #isHandedBack(): boolean {
    return this.#phase === 'handed back';
  }

  /** The repeat of a last attempt keeps its number. */
  get #number(): number {
    return Math.min(this.#claim.state.attempt, this.#retries.attempts);
  }

  /** The handler can still complete the job. It keeps its slot for a while, because the next job might block that completion. */
  #onLost(reason: unknown): void {
    if (this.#phase === 'waiting') this.handBack('its claim was lost');
    if (this.#phase !== 'running') return;
    this.#isLost = true;
    this.#report(reason);
    const { scope, ttl } = this.#context;
    void this.ended.then(setTimer(scope.core, LOST_SLOT * ttl, () => this.isCompleting || this.#end()));
  }

  async #run(start: AttemptStart): Promise<void> {
    const { scope, turns, stalls, batch } = this.#context;
    const claim = this.#claim;
    const read = () => get(scope, PAYLOADS + claim.id, {});
    const record = await start.payload.catch(() => repeat(scope, () => !this.#isHandedBack, read));
    if (this.#isHandedBack) return;
    const payload = record && decodePayload(scope, record);
    if (record === undefined || payload === undefined || payload instanceof UnsupportedError)
      return await this.#postpone(payload ?? missingPayload(scope, claim.id));
    this.#retries = isUnreadable(payload) ? { attempts: claim.state.attempt, backoff: 0 } : payload;
    if (isUnreadable(payload)) throw payload;
    if (claim.state.attempt > payload.attempts && !claim.followsSharedCrash) return await this.#failAsDead();

    await start.after;
    if (start.isAlone) await claim.markAlone();
    await turns.next();
    // The reply to the claim was late, or other handlers have computed since.
    if (claim.needsRenewal) await claim.renew().then(() => turns.next());
    claim.checkAge();
    if (this.#isHandedBack) return;

    this.#phase = 'running';
    const endWatch = claim.state.shared === true ? stalls.watch() : undefined;
    let end: HandlerEnd;
    try {
      end = await this.#withTimeout(() => this.#handle(payload, record.version));
    } finally {
      this.#hasSharedStall = endWatch?.() === true;
    }
    if (this.#isHandedBack) return;
    if (typeof end === 'object') this.#report(end.thrown);
    if (end !== 'returned') return;
    this.#phase = 'completing';
    this.#context.onCompleting();
    await claim.delete(record.version, batch.commit);
  }

  async #handle({ data: stored, attempts }: Payload, version: number): Promise<HandlerEnd> {
    const { outer, codec, handler } = this.#context;
    const claim = this.#claim;
    const data = orThrow(await codec.parse(PAYLOADS + claim.id, JSON.stringify(stored), version)).value;
    claim.throwIfLost();
    return await callHandler(
      handler,
      { id: claim.id, data, attempt: this.#number, attempts },
      outer,
      claim,
      version,
    );
  }

  #withTimeout(call: () => Promise<HandlerEnd>): Promise<HandlerEnd> {
    const { scope, timeout } = this.#context;
    if (timeout === undefined) return call();
    return new Promise((resolve, reject) => {
      const cancel = setTimer(scope.core, timeout, () => {
        if (this.#isHandedBack) return;
        const error = new DeadlineError(
          `the handler has not ended within the worker's timeout of ${timeout} ms: find what it waits for, or raise the timeout`,
          { outcome: 'unknown', details: { id: this.#claim.id } },
        );
        this.#phase = 'failing';
        reject(error);
        // The listeners of the signal are the application's code, so they run outside the core.
        void Promise.resolve().then(() => this.#claim.abort(error));
      });
      void call().then(resolve, reject).then(cancel);
    });
  }

  /** A restore may still write the payload, or a newer client may take the job. This attempt does not count. */
  async #postpone(reason: unknown): Promise<void> {
    const claim = this.#claim;
    const { attempt, error, postponed = 0 } = claim.state;
    // The next claim cannot know that it may repeat a last attempt, so the crash does not count either.
    const state = { attempt: attempt - (claim.followsSharedCrash ? 2 : 1), error, postponed: postponed + 1 };
    this.#phase = 'failing';
    if (await claim.release(backoffMs(this.#context.scope, DEFAULT_RETRIES.backoff, state.postponed), state))
      this.#report(reason);
  }

  async #failAsDead(): Promise<void> {
    const error = new Error(
      'the last attempt ended without a result: its worker died or lost its connection',
    );
    this.#phase = 'failing';
    if (await this.#claim.fail(this.#number, errorText(error))) this.#report(error, true);
  }

  async #fail(error: unknown): Promise<void> {
    if (this.#isHandedBack) return;
    this.#phase = 'failing';
    const { attempts, backoff } = this.#retries;
    const attempt = this.#number;
    const asked = isJobError(error) ? error : undefined;
    const text = errorText(error);
    if (this.#hasSharedStall && asked === undefined) {
      // A stall makes any call time out. The repeat runs alone and therefore counts.
      if (!this.#isLost) this.#report(error);
      await this.#claim.release(0, { attempt: attempt - 1, error: text, crashes: ALONE_AFTER_CRASHES });
      return;
    }
    if (attempt >= attempts || asked?.final === true) {
      let isFailed = false;
      try {
        isFailed = await this.#claim.fail(attempt, text);
      } finally {
        if (isFailed || !this.#isLost) this.#report(error, isFailed);
      }
      return;
    }
    if (!this.#isLost) this.#report(error);
    const delayMs = asked?.delay ?? backoffMs(this.#context.scope, backoff, attempt);
    await this.#claim.release(delayMs, { attempt, error: text });
  }

  #report(error: unknown, final = false): void {
    this.#context.reporter.report(error, { id: this.#claim.id, attempt: this.#number, final });
  }
}

function missingPayload({ keys }: Scope, id: string): InvalidValueError {
  const key = PAYLOADS + id;
  const text = `${quote(keys.describe(key))} is missing, so its job was postponed: finish the restore, or remove the job`;
  return new InvalidValueError(text, key, 0, [{ path: [], message: 'it is missing' }]);
}
