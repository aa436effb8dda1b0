import { EMPTY_BYTES } from '@flotilla/base';
import { Op } from '@flotilla/wire';
import { expiryOf } from '../calls/ranges.ts';
import { type Scope, uncongested } from '../calls/scope.ts';
import { write } from '../calls/single-key.ts';
import { TimeLimit } from '../calls/time-limit.ts';
import { ConflictError, DeadlineError } from '../errors.ts';
import type { Bytes } from '../values.ts';
import { checkLeaseOptions, type HeldLease, type Lease, type LeaseOptions, LOST_AT } from './lease.ts';
import { NamedLock } from './lock.ts';

/** A shorter wait can end before even a free lock is granted, so an attempt precedes it. */
const SHORT_WAIT_MS = 1000;

interface Grant {
  readonly token: number;
  /** The holder may rely on the lock until this time of the client's monotonic clock. */
  readonly validUntilMs: number;
}

/** A lock that this client does not renew. Its holder presents the token, through any client, to renew or release it. */
export class DetachedLock {
  /** The key of its record, including the namespace. */
  readonly storedKey: Uint8Array;
  readonly #scope: Scope;
  readonly #lock: NamedLock;

  constructor(scope: Scope, kind: 'lock' | 'election', name: Bytes) {
    this.#scope = scope;
    this.#lock = new NamedLock(scope, kind, name);
    this.storedKey = scope.keys.stored(this.#lock.key);
  }

  /** Returns undefined if the lock is not granted within `waitMs`. */
  async acquire(value: Bytes, waitMs: number, options: LeaseOptions): Promise<Grant | undefined> {
    let lease = waitMs < SHORT_WAIT_MS ? await this.#lock.attempt(options, value) : undefined;
    if (waitMs > 0) lease ??= await this.#wait(value, { ...options, timeout: waitMs });
    return lease && { token: lease.token, validUntilMs: (lease as HeldLease).detach() };
  }

  /**
   * Returns undefined if the token no longer holds the lock. The expiry never moves back: a delayed renewal with a short TTL
   * would otherwise end the time that a later one has promised.
   */
  async renew(token: number, ttl: number): Promise<Grant | undefined> {
    checkLeaseOptions('a lock', { ttl });
    const { key } = this.#lock;
    const { clock } = this.#scope.core.ports;
    const validUntilMs = clock.monoMs() + LOST_AT * ttl;
    const isHeld = await this.#changeIfHeld(token, async (scope, ifVersion, limit) => {
      const left = (await expiryOf(scope, key, limit.next()))?.ttl ?? 0;
      const longest = Number.isFinite(left) ? Math.max(ttl, left) : ttl;
      await write(scope, Op.expire, key, EMPTY_BYTES, { ...limit.next(), ifVersion, ttl: longest });
    });
    return isHeld ? { token, validUntilMs } : undefined;
  }

  /** Returns false if the token no longer held the lock. */
  release(token: number): Promise<boolean> {
    return this.#changeIfHeld(token, (scope, ifVersion, limit) =>
      write(scope, Op.release, this.#lock.key, EMPTY_BYTES, { ...limit.next(), ifVersion }),
    );
  }

  async #wait(value: Bytes, options: LeaseOptions): Promise<Lease | undefined> {
    try {
      return await this.#lock.wait(value, options);
    } catch (error) {
      const isFinal = error instanceof DeadlineError && error.outcome === 'not-applied';
      if (!isFinal) throw error;
      return undefined;
    }
  }

  async #changeIfHeld(
    token: number,
    change: (scope: Scope, version: number, limit: TimeLimit) => Promise<unknown>,
  ): Promise<boolean> {
    const limit = new TimeLimit(
      this.#scope.core,
      {},
      () => 'the deadline passed before the lock was changed: try again',
    );
    for (;;) {
      const scope = uncongested(this.#scope);
      const record = await this.#lock.read(limit.next(), scope);
      if (record?.createVersion !== token) return false;
      try {
        await change(scope, record.version, limit);
        return true;
      } catch (error) {
        if (!(error instanceof ConflictError)) throw error;
      }
    }
  }
}
