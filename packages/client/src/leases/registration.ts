import type { Scope } from '../calls/scope.ts';
import { limitArguments } from '../options/check.ts';
import type { Check } from '../transactions/types.ts';
import type { Bytes } from '../values.ts';
import { Emitter } from '../watch/emitter.ts';
import { checkedTerms, type KeyLeaseOptions, leaseKey } from './key-lease.ts';
import type { Lease, Terms } from './lease.ts';
import { waitForLease } from './queue.ts';

/** The events of a registration, with the argument of each. */
export interface RegistrationEvents {
  /** The lease has ended, or may have, for this reason. */
  readonly lost: Error;
  /** The record exists again, with this token. */
  readonly registered: number;
  /** The registration has stopped permanently, for this reason; undefined after `release()`. */
  readonly close: Error | undefined;
}

function whenAborted(signal: AbortSignal): Promise<unknown> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
}

/**
 * A lease that is acquired again after each loss. Created by `db.register`. It emits three events:
 *
 * - `lost`, with a `LeaseLostError`, when the lease has ended or may have.
 * - `registered`, with the new token, when the record exists again.
 * - `close`, when it has stopped permanently: with the error, or with undefined after `release()`.
 */
export class Registration extends Emitter<RegistrationEvents> implements Lease {
  readonly #stop = new AbortController();
  readonly #stopped: Promise<void>;
  #lease: Lease;

  /** @internal */
  static async open(scope: Scope, key: Bytes, value: Bytes, options: KeyLeaseOptions): Promise<Registration> {
    const terms = checkedTerms('a registration', key, value, options);
    return new Registration(scope, terms, await leaseKey(scope, terms, options));
  }

  private constructor(scope: Scope, terms: Terms, lease: Lease) {
    super();
    this.#lease = lease;
    const { holdings } = scope.core.work;
    holdings.add(this);
    this.#stopped = this.#maintain(scope, terms)
      .finally(() => holdings.delete(this))
      .then(
        () => this.emit('close', undefined),
        (error) => this.emit('close', this.#stop.signal.aborted ? undefined : error),
      );
  }

  /** The fencing token of the latest lease. */
  get token(): number {
    return this.#lease.token;
  }

  /** The signal of the latest lease. Each new lease has a new one. */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  /** The condition that the latest lease is still held. */
  get check(): Check {
    return this.#lease.check;
  }

  /** Stops registering and deletes the record. */
  async release(): Promise<void> {
    this.#stop.abort();
    // A new lease may have been granted at this moment.
    await Promise.all([this.#lease.release(), this.#stopped.then(() => this.#lease.release())]);
  }

  /** Calls `release` at the end of an `await using` block, and ignores a failure. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release().catch(() => {});
  }

  async #maintain(scope: Scope, { key, value, ttl }: Terms): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      await whenAborted(this.#lease.signal);
      if (signal.aborted) return;
      this.emit('lost', this.#lease.signal.reason);
      // The record may still exist.
      void this.#lease[Symbol.asyncDispose]();
      this.#lease = await waitForLease(scope, key, value, { ttl, signal });
      if (!signal.aborted) this.emit('registered', this.token);
    }
  }
}

limitArguments<Lease>(Registration.prototype, {
  async: { release: 0 },
  sync: {},
});
