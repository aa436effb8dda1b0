import { EMPTY_BYTES, resultOf, runTask, type Task, utf8Encode } from '@flotilla/base';
import { LockWaiter } from '@flotilla/client/core';
import { lockLimits, Op } from '@flotilla/wire';
import { CheckFailure } from '../../checkers/failure.ts';
import type { Outcome } from '../../checkers/history.ts';
import { LockOrder } from '../../checkers/lock-order.ts';
import { DRIFT_MAX } from '../../world/machine-faults.ts';
import { SimWrite } from '../calls.ts';
import { EXPIRING_PREFIX } from '../keys.ts';
import type { Activity } from './activity.ts';
import type { Caller } from './caller.ts';

const LOCKS = 2;
/** What crashed clients leave must expire within a run. Only the longer ones exceed the skew of clocks, as the order check needs. */
const TTLS_MS = [300, 1_200, 1_500] as const;
const HOLD_MS_MAX = 20;
/** Allows for an election and some round trips between regions. Far less than the time until a final waiter renews its place. */
const FINAL_SLACK_MS = 4_000;

interface Held {
  readonly token: number;
  /** The record cannot expire before this time. */
  readonly untilMs: number;
}

/** The time until which an item with a TTL is certain to remain. Nothing is certain while clocks may jump. */
function safeUntilMs({ context }: Caller, ageMs: number, ttlMs: number): number {
  const spreadMs = context.clockSpreadMs?.() ?? Number.POSITIVE_INFINITY;
  return context.recorder.nowMs - ageMs * (1 + DRIFT_MAX) + ttlMs - spreadMs;
}

class Lock {
  readonly #key: string;
  readonly #order: LockOrder;

  constructor(number: number) {
    this.#key = `${EXPIRING_PREFIX}lock/${number}`;
    this.#order = new LockOrder(this.#key);
  }

  *use(caller: Caller): Task {
    const ttlMs = caller.pick(TTLS_MS);
    caller.onCommit();
    const held = caller.random.chance(0.9)
      ? yield* this.#queue(caller, ttlMs, caller.timeoutMs())
      : yield* this.#takeIfFree(caller, ttlMs);
    if (held === undefined) return;
    yield* caller.sleep(caller.random.unit() * HOLD_MS_MAX);
    const handsOver = caller.random.chance(0.7);
    yield* this.#release(caller, held, handsOver ? Op.release : Op.delete);
  }

  /**
   * Checks that waiters get a lock in time. Whatever crashed clients have left delays a waiter by at most its TTL. A
   * release, or an expiry, then wakes the next one.
   */
  *finish(caller: Caller): Task {
    const spreadMs = caller.context.clockSpreadMs?.();
    if (spreadMs === undefined) return;
    const ttlMs = lockLimits.placeTtlMax;
    const limitMs = Math.max(...TTLS_MS) + spreadMs + FINAL_SLACK_MS;
    const first = yield* this.#queue(caller, ttlMs, limitMs);
    if (first === undefined)
      this.#fail('bounded waiting', `it stayed taken for ${Math.round(limitMs)} ms after its last use`);
    const release = (): void =>
      runTask(this.#releaseSurely(caller, first), {
        schedule: (step) => caller.core.ports.timers.set(1, step),
      });
    const second = yield* this.#queue(caller, ttlMs, FINAL_SLACK_MS, release);
    if (second === undefined) this.#fail('bounded waiting', 'a release did not wake its only waiter');
    yield* this.#releaseSurely(caller, second);
  }

  /** Waits in the queue. `onPlaced` is called when the caller first has a place. */
  *#queue(caller: Caller, ttl: number, timeoutMs: number, onPlaced?: () => void): Task<Held | undefined> {
    const { core, context } = caller;
    const { timers, clock } = core.ports;
    const calledAt = caller.mark();
    let queuedAt: number | undefined;
    let untilMs = Number.POSITIVE_INFINITY;
    let mayHaveExpired = false;
    const noteAnswer = (sentAtMs: number): void => {
      mayHaveExpired ||= context.recorder.nowMs >= untilMs;
      untilMs = safeUntilMs(caller, clock.monoMs() - sentAtMs, ttl);
    };
    const token = yield* resultOf<number | undefined>((done) => {
      const timer = timers.set(timeoutMs, () => waiter.withdraw(() => done(undefined)));
      const waiter = new LockWaiter(
        core,
        { key: utf8Encode(this.#key), value: EMPTY_BYTES, ttl },
        {
          onQueued: (sentAtMs) => {
            noteAnswer(sentAtMs);
            if (queuedAt === undefined) onPlaced?.();
            queuedAt ??= caller.mark();
          },
          onGranted: (granted, sentAtMs) => {
            noteAnswer(sentAtMs);
            timers.clear(timer);
            done(granted);
          },
          onFailure: ({ code, message }) =>
            code === 'closed' ? done(undefined) : this.#fail('no error', message),
        },
      );
      waiter.start();
    });
    caller.completed(() => `waited for ${this.#key}: ${token === undefined ? 'gave up' : `token ${token}`}`);
    if (token === undefined) return undefined;
    if (mayHaveExpired) queuedAt = undefined;
    if (queuedAt !== undefined) context.counts.lockHandovers++;
    this.#order.add({ caller: caller.name, token, calledAt, queuedAt });
    return { token, untilMs };
  }

  /** Ignores the queue, as a plain write to the key of the lock does. */
  *#takeIfFree(caller: Caller, ttlMs: number): Task<Held | undefined> {
    const calledAtMs = caller.context.recorder.nowMs;
    const outcome = yield* caller.write(
      this.#key,
      { kind: 'put', value: '', condition: { kind: 'absent' } },
      ttlMs,
    );
    if (outcome.kind !== 'ok' || outcome.version === undefined) return undefined;
    return {
      token: outcome.version,
      untilMs: safeUntilMs(caller, caller.context.recorder.nowMs - calledAtMs, ttlMs),
    };
  }

  /** Returns whether the record is known to be gone. */
  *#release(caller: Caller, { token, untilMs }: Held, op: Op): Task<boolean> {
    const { core } = caller;
    const call = { kind: 'delete', condition: { kind: 'version', version: token } } as const;
    const { kind } = yield* resultOf<Outcome>((done) => {
      const write = new SimWrite(this.#key, call, core.deadlineMs(caller.timeoutMs()), done);
      write.op = op;
      core.submit(write);
    });
    caller.completed(() => `released token ${token} of ${this.#key}: ${kind}`);
    if (kind === 'conflict' && caller.context.recorder.nowMs < untilMs)
      this.#fail('mutual exclusion', `${caller.name} lost token ${token} before its TTL had passed`);
    return kind === 'ok' || kind === 'conflict';
  }

  /**
   * Repeats a release until its outcome is known. An attempt with an unknown outcome may have deleted the record, so
   * a conflict proves nothing.
   */
  *#releaseSurely(caller: Caller, { token }: Held): Task {
    while (!(yield* this.#release(caller, { token, untilMs: 0 }, Op.delete)));
  }

  #fail(checker: string, message: string): never {
    throw new CheckFailure(checker, `${this.#key}: ${message}`);
  }
}

/** Callers wait for locks, give up, or take them without a queue. A waiter that renews its place in time is never overtaken. */
export class Locks implements Activity {
  readonly #locks = Array.from({ length: LOCKS }, (_, number) => new Lock(number));

  step(caller: Caller): Task {
    return caller.pick(this.#locks).use(caller);
  }

  *finish(caller: Caller): Task {
    for (const lock of this.#locks) yield* lock.finish(caller);
  }
}
