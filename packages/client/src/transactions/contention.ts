import { equalBytes, plural, quote } from '@flotilla/base';
import { hasUpdates } from '@flotilla/wire';
import type { Scope } from '../calls/scope.ts';
import type { ClientFailure, Contender, Footprint } from '../core/index.ts';
import { DeadlineError, errorOf } from '../errors.ts';
import { checkSignal, watchSignal } from '../promise-operations.ts';
import { rejection } from '../rejection.ts';

/** Resolves when a wait of the contender ends. */
export function waitOf(
  contender: Contender,
  signal: AbortSignal | undefined,
  start: (done: (failure: ClientFailure | undefined) => void) => void,
): Promise<void> {
  return new Promise((resolve) => {
    checkSignal(signal);
    const unwatch = watchSignal(signal, contender);
    start((failure) => {
      unwatch();
      resolve(failure && rejection(errorOf(failure)));
    });
  });
}

/** Advice for a transaction that reads and writes the key. It is empty for any other. */
function adviceFor(contended: Uint8Array, run: Footprint | undefined): string {
  const writes = run?.writes.filter(({ key }) => equalBytes(key, contended)) ?? [];
  if (writes.length === 0 || !run?.checks.some(({ key }) => equalBytes(key, contended))) return '';
  return hasUpdates(writes) ? 'do not read or check the key in this transaction, ' : 'use increment(), ';
}

/** Whether the transaction itself has timed out. An earlier timeout is that of another call in its body. */
export function isOwnTimeout({ core }: Scope, contender: Contender, error: unknown): error is DeadlineError {
  // A timer can fire a moment early.
  return error instanceof DeadlineError && core.ports.clock.monoMs() >= contender.waitsUntilMs - 2;
}

/** Adds the contended key to the timeout of a transaction. */
export function withContendedKey(scope: Scope, contender: Contender, error: unknown): unknown {
  const { contendedKey } = contender.tickets;
  if (contendedKey === undefined || !isOwnTimeout(scope, contender, error)) return error;
  const key = scope.keys.nameOf(contendedKey);
  return new DeadlineError(
    `the transaction timed out under contention for ${quote(key)}, after ${plural(contender.conflicts, 'conflict')}: ` +
      `${error.message}; ${adviceFor(contendedKey, contender.lastRun)}spread the load over more keys, or increase the timeout`,
    { outcome: error.outcome, details: { ...error.details, key } },
  );
}
