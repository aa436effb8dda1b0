import { concatBytes, EMPTY_BYTES, quote, utf8Encode } from '@flotilla/base';
import { Op } from '@flotilla/wire';
import { admitted } from '../calls/pending.ts';
import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { ConflictError, PermissionDeniedError } from '../errors.ts';
import type { CallOptions } from '../promise-operations.ts';
import { type Bytes, type KeyRecord, keyOf, textOf } from '../values.ts';
import { acquire, checkLeaseOptions, type Lease, type LeaseOptions } from './lease.ts';
import { waitForLease } from './queue.ts';

/** A lock or an election, by its name. */
export class NamedLock {
  readonly key: Uint8Array;
  readonly #scope: Scope;
  readonly #kind: string;
  readonly #name: string;

  constructor(scope: Scope, kind: 'lock' | 'election', name: Bytes) {
    const bytes = keyOf(name);
    this.key = concatBytes(utf8Encode(`flotilla/${kind}/`), bytes);
    this.#scope = scope;
    this.#kind = kind;
    this.#name = textOf(bytes);
  }

  async wait(value: Bytes, options: LeaseOptions): Promise<Lease> {
    checkLeaseOptions('a lock', options);
    try {
      return await waitForLease(this.#scope, this.key, value, options);
    } catch (error) {
      throw this.#explain(error, 'read and write');
    }
  }

  /** Returns undefined if the lock is held or has waiters. */
  async attempt(options: LeaseOptions, value: Bytes = EMPTY_BYTES): Promise<Lease | undefined> {
    checkLeaseOptions('a lock', options);
    try {
      return await admitted(this.#scope.core, () =>
        acquire(this.#scope, this.key, value, options, Op.acquire),
      );
    } catch (error) {
      if (error instanceof ConflictError) return undefined;
      throw this.#explain(error, 'read and write');
    }
  }

  async read(options: CallOptions | undefined, scope: Scope = this.#scope): Promise<KeyRecord | undefined> {
    try {
      return await get(scope, this.key, options);
    } catch (error) {
      throw this.#explain(error, 'read');
    }
  }

  /**
   * Adds the key to a permission error. A store's denial names no key. Outside a namespace, a role covers a lock by
   * its name.
   */
  #explain(error: unknown, access: string): unknown {
    if (!(error instanceof PermissionDeniedError)) return error;
    const stored = this.#scope.keys.stored(this.key);
    const namespace = stored.subarray(0, stored.length - this.key.length);
    const prefix = namespace.length === 0 ? this.#name : textOf(namespace);
    const need = `the ${this.#kind} ${quote(this.#name)} needs ${access} permission on the prefix ${quote(prefix)} or a shorter one`;
    return new PermissionDeniedError(`${need}: ${error.message}`, {
      outcome: error.outcome,
      details: { ...error.details, name: this.#name, prefix },
      cause: error,
    });
  }
}
