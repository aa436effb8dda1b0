import { concatBytes, FlotillaError, utf8Encode } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { ConflictError, DeadlineError } from '../errors.ts';
import { checkSignal, timeoutOf } from '../promise-operations.ts';
import { type Bytes, keyOf, textOf } from '../values.ts';
import { KeyChanges } from './key-changes.ts';
import { acquire, checkLeaseOptions, type Lease, type LeaseOptions } from './lease.ts';

export function lockKey(kind: 'lock' | 'election', name: Bytes): Uint8Array {
  return concatBytes(utf8Encode(`flotilla/${kind}/`), keyOf(name));
}

/**
 * Acquires a lease, waiting while another caller holds it or the cluster is unavailable. Without a timeout it waits
 * indefinitely. Only the conditional write grants the lease: a deletion wakes every waiter, and all but one fail again.
 */
export async function waitForLease(
  scope: Scope,
  key: Uint8Array,
  value: Bytes,
  options: LeaseOptions,
): Promise<Lease> {
  checkLeaseOptions('a lock', options);
  const { core } = scope;
  const { signal, ttl } = options;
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
        // A waiter reads first, because a failed write costs a log entry.
        const isFree = changes === undefined || (await get(scope, key, limits())) === undefined;
        if (isFree) return await acquire(scope, key, value, { ...limits(), ttl });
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
  throw (
    failure ??
    new DeadlineError(
      `"${textOf(key)}" stayed locked until the deadline: increase the timeout, or omit it to keep waiting`,
    )
  );
}
