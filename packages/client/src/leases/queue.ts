import type { Scope } from '../calls/scope.ts';
import { type FailureCode, failure, LockWaiter } from '../core/index.ts';
import { errorOf } from '../errors.ts';
import { checkSignal, watchSignal } from '../promise-operations.ts';
import { rejection } from '../rejection.ts';
import { textOf } from '../values.ts';
import { hold, type Lease, type Terms, TIMER_MS_MAX } from './lease.ts';

/**
 * How long a caller that gives up waits until it has left the queue. A process often exits next, and its place would then
 * delay the others.
 */
const WITHDRAW_MS = 250;

export function stayedLocked(key: Uint8Array): string {
  return `"${textOf(key)}" stayed locked until the deadline: increase the timeout, or omit it to keep waiting`;
}

/** Waits in the queue of a key, also while the cluster is unavailable. A timeout beyond the range of a timer never passes. */
export async function waitInQueue(
  scope: Scope,
  terms: Terms,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<Lease> {
  checkSignal(signal);
  const { core, keys } = scope;
  const { timers } = core.ports;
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
          : `"${textOf(terms.key)}" was not granted in time: see \`flotilla status\`, or increase the timeout`,
      );
    const timer = timeoutMs > TIMER_MS_MAX ? undefined : timers.set(timeoutMs, late);
    const unwatch = watchSignal(signal, { giveUp });
    const ignoreClose = core.onClosed(({ code, message }) => giveUp(code, message));
    const ignoreDrain = core.work.onDrain(() => giveUp('closed', 'the client was closed'));
    waiter.start();
  });
  return hold(scope, terms, token, sentAtMs);
}
