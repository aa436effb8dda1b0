import { quote } from '@flotilla/base';
import { admitted } from '../calls/pending.ts';
import type { Scope } from '../calls/scope.ts';
import { type FailureCode, failure, LockWaiter } from '../core/index.ts';
import { DeadlineError, errorOf } from '../errors.ts';
import { checkSignal, timeoutOf, watchSignal } from '../promise-operations.ts';
import { rejection } from '../rejection.ts';
import { type Bytes, textOf } from '../values.ts';
import { hold, type Lease, type LeaseOptions, type Terms, TIMER_MS_MAX, termsOf } from './lease.ts';

/**
 * How long a caller that gives up waits until it has left the queue. A process often exits next, and its place would then
 * delay the others.
 */
const WITHDRAW_MS = 250;

function stayedLocked(key: Uint8Array): string {
  return `${quote(textOf(key))} stayed locked until the deadline: increase the timeout, or omit it to keep waiting`;
}

/**
 * Acquires a lease, waiting in the queue of its key while another caller holds it or the cluster is unavailable. Without
 * a timeout it waits indefinitely. The options must have been checked.
 */
export async function waitForLease(
  scope: Scope,
  key: Uint8Array,
  value: Bytes,
  options: LeaseOptions,
): Promise<Lease> {
  const terms = termsOf(key, value, options.ttl);
  const { core } = scope;
  const deadlineMs = core.deadlineMs(timeoutOf(options) ?? Number.POSITIVE_INFINITY);
  for (;;) {
    const lease = await admitted(core, () => waitInQueue(scope, terms, deadlineMs, options.signal));
    if (lease !== undefined) return lease;
  }
}

/** Returns undefined if the grant came too late to be used, and there is time for another. */
async function waitInQueue(
  scope: Scope,
  terms: Terms,
  deadlineMs: number,
  signal: AbortSignal | undefined,
): Promise<Lease | undefined> {
  checkSignal(signal);
  const { core, keys } = scope;
  const { timers, clock } = core.ports;
  const timeoutMs = Math.max(1, Math.ceil(deadlineMs - clock.monoMs()));
  const stored = { ...terms, key: keys.stored(terms.key) };
  const [token, sentAtMs] = await new Promise<[number, number]>((resolve) => {
    let isQueued = false;
    const stopListening = (): void => {
      unwatch();
      ignoreClose();
      ignoreDrain();
      if (timer !== undefined) timers.clear(timer);
    };
    const giveUp = (code: FailureCode, message: string, cause?: unknown): void => {
      stopListening();
      const end = (isComplete: boolean): void => {
        timers.clear(limit);
        resolve(
          rejection(errorOf(failure(code, message, isComplete ? 'not-applied' : 'unknown', {}, cause))),
        );
      };
      const limit = timers.set(WITHDRAW_MS, () => end(false));
      // A drain waits for the withdrawal even after the caller has stopped waiting.
      core.work.begin();
      waiter.withdraw((isComplete) => {
        end(isComplete);
        core.work.end();
      });
    };
    const waiter = new LockWaiter(core, stored, {
      onQueued: () => {
        isQueued = true;
      },
      onGranted: (...grant) => {
        stopListening();
        resolve(grant);
      },
      onFailure: (reason) => {
        stopListening();
        resolve(rejection(errorOf(reason)));
      },
    });
    const late = (): void =>
      giveUp(
        'deadline',
        isQueued
          ? stayedLocked(terms.key)
          : `${quote(textOf(terms.key))} was not granted in time: see \`flotilla status\`, or increase the timeout`,
      );
    // A timeout beyond the range of a timer never passes.
    const timer = timeoutMs > TIMER_MS_MAX ? undefined : timers.set(timeoutMs, late);
    const unwatch = watchSignal(signal, { giveUp });
    const ignoreClose = core.onClosed(({ code, message }) => giveUp(code, message));
    const ignoreDrain = core.work.onDrain(() => giveUp('closed', 'the client was closed'));
    waiter.start();
  });
  try {
    return hold(scope, terms, token, sentAtMs);
  } catch (error) {
    if (error instanceof DeadlineError && clock.monoMs() < deadlineMs) return undefined;
    throw error;
  }
}
