import { FlotillaError } from '@flotilla/base';
import { admitted } from '../calls/pending.ts';
import type { Scope } from '../calls/scope.ts';
import { errorOf } from '../errors.ts';
import { checkOptions, limitArguments } from '../options/check.ts';
import type { Bytes } from '../values.ts';
import { KeyChanges } from './key-changes.ts';
import type { Lease, LeaseOptions } from './lease.ts';
import { NamedLock } from './lock.ts';

/** The value and the fencing token of an election's leader. Undefined while there is no leader. */
export type Leader = { readonly value: Uint8Array; readonly token: number } | undefined;

/** A lock that publishes the value of its holder. */
export class Election {
  readonly #scope: Scope;
  readonly #lock: NamedLock;

  constructor(scope: Scope, name: Bytes) {
    this.#scope = scope;
    this.#lock = new NamedLock(scope, 'election', name);
  }

  /** Waits until the caller is the leader, in order of arrival like `db.lock`. Releasing the lease resigns. */
  campaign(value: Bytes, options: LeaseOptions): Promise<Lease> {
    return this.#lock.wait(value, options);
  }

  /** Returns the current leader. */
  async leader(): Promise<Leader> {
    return await admitted(this.#scope.core, () => this.#read(undefined));
  }

  /** Yields the current leader, and again whenever it differs. A leader that lasts only briefly may be skipped. */
  async *observe(options: { readonly signal?: AbortSignal } = {}): AsyncIterable<Leader> {
    checkOptions('observe', options, { options: { signal: 'value' } });
    const { signal } = options;
    let last = await this.#read(signal);
    const changes = new KeyChanges(this.#scope, this.#lock.key, signal);
    try {
      yield last;
      for (;;) {
        await changes.next();
        const closed = this.#scope.core.closure.current;
        if (closed !== undefined) throw errorOf(closed);
        const leader = await this.#read(signal).catch((error) => {
          if (error instanceof FlotillaError && error.retry === 'backoff') return last;
          throw error;
        });
        if (leader?.token === last?.token) continue;
        last = leader;
        yield leader;
      }
    } finally {
      changes.close();
    }
  }

  async #read(signal: AbortSignal | undefined): Promise<Leader> {
    const record = await this.#lock.read(signal && { signal });
    return record && { value: record.value, token: record.createVersion };
  }
}

limitArguments(Election.prototype, {
  async: { campaign: 2, leader: 0 },
  sync: { observe: 1 },
});
