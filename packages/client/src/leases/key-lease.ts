import { quote } from '@flotilla/base';
import { admitted } from '../calls/pending.ts';
import type { Scope } from '../calls/scope.ts';
import { ConflictError } from '../errors.ts';
import type { OptionRules } from '../options/check.ts';
import type { Bytes } from '../values.ts';
import {
  acquire,
  checkLeaseOptions,
  type Lease,
  type LeaseOptions,
  leaseRules,
  type Terms,
  termsOf,
} from './lease.ts';
import { waitForLease } from './queue.ts';

/** The options of `lease` and `register`. */
export type KeyLeaseOptions = LeaseOptions & {
  /**
   * Waits until the key is free, instead of throwing `ConflictError`. A service that restarts after a crash needs this,
   * because its earlier record remains until the TTL ends. Only `timeout` and `signal` limit the wait.
   */
  readonly wait?: boolean;
};

const keyLeaseRules: OptionRules<KeyLeaseOptions> = {
  ...leaseRules,
  options: { ...leaseRules.options, wait: 'boolean' },
};

export function checkedTerms(call: string, key: Bytes, value: Bytes, options: KeyLeaseOptions): Terms {
  checkLeaseOptions(call, options, keyLeaseRules);
  return termsOf(key, value, options.ttl);
}

/** Acquires a lease on a key of the application. */
export async function leaseKey(
  scope: Scope,
  { key, value }: Terms,
  options: KeyLeaseOptions,
): Promise<Lease> {
  if (options.wait === true) return await waitForLease(scope, key, value, options);
  try {
    return await admitted(scope.core, () => acquire(scope, key, value, options));
  } catch (error) {
    if (!(error instanceof ConflictError)) throw error;
    const advice = 'use another key, or pass wait: true to wait until the record expires or is deleted';
    throw new ConflictError(
      error.key,
      error.expected,
      error.actual,
      `${quote(error.key)} already exists: ${advice}`,
    );
  }
}
