import { FlotillaError } from '@flotilla/base';
import { admitted } from '../calls/pending.ts';
import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { hasLockQueues } from '../core/index.ts';
import { ConflictError, DeadlineError } from '../errors.ts';
import { type CallOptions, checkSignal, timeoutOf } from '../promise-operations.ts';
import type { Bytes } from '../values.ts';
import { KeyChanges } from './key-changes.ts';
import { acquire, type Lease, type LeaseOptions, termsOf } from './lease.ts';
import { stayedLocked, waitInQueue } from './queue.ts';

/** Whether the cluster has lock queues. A new client learns this with the config, for which a read waits. */
export async function hasQueues(scope: Scope, key: Uint8Array, limits: CallOptions): Promise<boolean> {
  if (scope.core.routes.config === undefined) await get(scope, key, limits);
  return hasLockQueues(scope.core);
}

/**
 * Acquires a lease, waiting while another caller holds it or the cluster is unavailable. Without a timeout it waits
 * indefinitely. A cluster below format 3 has no queues: there a deletion wakes every waiter, and all but one fail again.
 * The options must have been checked.
 */
export async function waitForLease(
  scope: Scope,
  key: Uint8Array,
  value: Bytes,
  options: LeaseOptions,
): Promise<Lease> {
  const { core } = scope;
  const { signal, ttl } = options;
  const terms = termsOf(key, value, ttl);
  const deadlineMs = core.deadlineMs(timeoutOf(options) ?? Number.POSITIVE_INFINITY);
  const timeLeft = (): number => Math.ceil(deadlineMs - core.ports.clock.monoMs());
  const limits = () => ({
    timeout: Math.max(1, Math.min(timeLeft(), core.settings.timeoutMs)),
    ...(signal === undefined ? {} : { signal }),
  });
  let changes: KeyChanges | undefined;
  let failure: FlotillaError | undefined;
  try {
    while (timeLeft() > 0) {
      try {
        if (await hasQueues(scope, key, limits()))
          return await admitted(core, () => waitInQueue(scope, terms, Math.max(1, timeLeft()), signal));
        // A waiter reads first, because a failed write costs a log entry.
        const isFree = changes === undefined || (await get(scope, key, limits())) === undefined;
        if (isFree) return await admitted(core, () => acquire(scope, key, terms.value, { ...limits(), ttl }));
        failure = undefined;
      } catch (error) {
        if (
          !(error instanceof FlotillaError) ||
          (error.retry !== 'backoff' && !(error instanceof ConflictError))
        )
          throw error;
        failure = error instanceof ConflictError ? undefined : error;
      }
      changes ??= new KeyChanges(scope, key, signal);
      await changes.next('delete', timeLeft());
      checkSignal(signal);
    }
  } finally {
    changes?.close();
  }
  throw failure ?? new DeadlineError(stayedLocked(key));
}
