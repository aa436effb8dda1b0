import { UsageError } from '@flotilla/base';
import type { ApplyContext } from '../../api.ts';
import type { Transaction } from './transaction.ts';

/** The application's state machine, in the form that is common to both kinds of state. */
export interface Program {
  readonly kind: 'map' | 'memory';
  /** Rebuilds what is held in memory from the stored state: after opening, and after `apply` has thrown. */
  load(transaction: Transaction): void;
  /** `encoded` is the command as it is stored in the log. */
  apply(transaction: Transaction, command: unknown, context: ApplyContext, encoded: Uint8Array): unknown;
  /** The argument of a query. */
  view(transaction: Transaction): unknown;
}

/** Returns the result of the application's function, unless it is a promise. */
export function synchronous(what: string, result: unknown): unknown {
  const promise = result as PromiseLike<unknown> | undefined;
  if (typeof promise?.then !== 'function') return result;
  // The function usually fails when it continues. An unhandled rejection would end the process.
  promise.then(undefined, () => {});
  throw new UsageError(
    `${what} returned a promise, but must be synchronous: do asynchronous work outside it`,
  );
}
