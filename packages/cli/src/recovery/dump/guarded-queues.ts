import { binaryText } from '@flotilla/base';
import type { Db, WriteOptions } from '@flotilla/client';
import { queuePrefixOf } from '@flotilla/client/internal/queue-keys';
import { KEY_EXISTS, type LoadTarget } from '../../data/transfer/load.ts';
import { hasOtherState } from '../restore/job-state.ts';
import { QueueGuard } from '../restore/queue-guard.ts';

/** Writes the records of queues under the guard of a restore. A pipe reveals its queues one by one, so each has a guard of its own. */
export class GuardedQueues implements LoadTarget {
  readonly #database: Db;
  readonly #others: LoadTarget;
  readonly #signal: AbortSignal;
  /** By the binary text of the queue's prefix. */
  readonly #guards = new Map<string, Promise<QueueGuard>>();

  constructor(database: Db, others: LoadTarget, signal: AbortSignal) {
    this.#database = database;
    this.#others = others;
    this.#signal = signal;
  }

  /** Checks that the queues have no workers, and marks them. */
  begin(queues: readonly Uint8Array[]): Promise<QueueGuard> {
    const guard = new QueueGuard(this.#database, 'load');
    for (const queue of queues) guard.add(queue);
    const begun = guard.begin(this.#signal).then(() => guard);
    for (const queue of queues) this.#guards.set(binaryText(queue), begun);
    return begun;
  }

  put(key: Uint8Array, value: Uint8Array, conditions?: WriteOptions): Promise<unknown> {
    const queue = queuePrefixOf(key);
    if (queue === undefined) return this.#others.put(key, value, conditions);
    const { ttl, ifAbsent } = conditions ?? {};
    const write = { type: 'put', key, value, ...(ttl !== undefined && { ttl }) } as const;
    const begun = this.#guards.get(binaryText(queue)) ?? this.begin([queue]);
    return begun.then(async (guard) => {
      if (ifAbsent && (await hasOtherState(this.#database, queue, key))) throw KEY_EXISTS;
      return guard.write(write, ifAbsent ? 0 : undefined);
    });
  }

  /** Removes the markers of a complete load. */
  async end(): Promise<void> {
    for (const begun of await Promise.allSettled(new Set(this.#guards.values())))
      if (begun.status === 'fulfilled') await begun.value.end();
  }
}
