import { UsageError } from '@flotilla/base';
import type { ApplyContext, VersionedContext } from '../../api.ts';
import type { Versions } from '../formats.ts';
import type { Transaction } from './transaction.ts';
import type { GuardedState } from './write-guard.ts';

/** The members of a versioned machine. Without `applyVersion`, a `validate` is the application's own helper. */
export interface Versioning {
  readonly applyVersion?: number | undefined;
  readonly oldestApplyVersion?: number | undefined;
  validate?(state: unknown, command: unknown, context: ApplyContext): unknown;
}

/** When a hash is stored. A node that closes does not use its state again. */
export type HashOccasion = 'running' | 'close' | 'close-alone';

/** The application's state machine, in the form that is common to both kinds of state. */
export interface Program {
  readonly kind: 'map' | 'memory';
  readonly machine: Versioning;
  /** A fault that stops no command, but needs attention. */
  readonly warning?: string | undefined;
  /** Absent for a map, which refuses writes by itself. */
  readonly memory?: GuardedState;
  /**
   * Rebuilds what is held in memory from the stored state: after opening, and after `apply` has thrown. If `isChecked`,
   * it throws unless the result agrees with the stored hash.
   */
  load(transaction: Transaction, isChecked: boolean): void;
  /** Stores a hash of what is held in memory. `index` is that of the last command. */
  storeHash?(transaction: Transaction, index: number, occasion: HashOccasion): void;
  /** `encoded` is the command as it is stored in the log. */
  apply(transaction: Transaction, command: unknown, context: ApplyContext, encoded: Uint8Array): unknown;
  /** Called when the cluster begins to use the versions of the transaction. */
  raise?(transaction: Transaction, former: Versions): void;
  /** Replaces the stored commands by their result, so that other code never applies them again. */
  checkpoint?(transaction: Transaction): void;
  /** Returns all keys and values that a checkpoint would leave, in order. Undefined if a checkpoint is not possible. */
  export?(versions: Versions): [key: string, value: Uint8Array][] | undefined;
  /** The state for a query or `validate`. */
  view(transaction: Transaction): unknown;
  /** Returns a value of the application in a form that shares nothing with the state, or throws. */
  detach<T>(value: T): T;
}

/** Only a versioned machine receives the version, because a machine may store its whole context. */
export function contextOf(
  machine: Versioning,
  index: number,
  timeMs: number,
  version: number,
): ApplyContext | VersionedContext {
  return machine.applyVersion === undefined ? { index, timeMs } : { index, timeMs, version };
}

/** Returns the result of the application's function, unless it is a promise. */
export function synchronous(what: string, result: unknown): unknown {
  const promise = result as PromiseLike<unknown> | undefined;
  if (typeof promise?.then !== 'function') return result;
  // The function usually fails when it continues. An unhandled rejection would end the process.
  promise.then(undefined, () => {});
  return refuseAsynchronous(what);
}

export function refuseAsynchronous(what: string): never {
  throw new UsageError(
    `${what} returned a promise, but must be synchronous: do asynchronous work outside it`,
  );
}
