import type { RangeCachePool, RangeCacheStats } from '@flotilla/kv';
import type { StoreContext } from '../node/context.ts';
import { type DataReplica, isDataReplica } from '../node/data-replicas.ts';
import type { Component } from '../node/lifecycle.ts';

/** Fills the range caches of a store in the background, and frees those of closed replicas. */
export class RangeCacheDriver implements Component {
  readonly #pool: RangeCachePool;
  readonly #context: Pick<StoreContext, 'host' | 'options'>;
  #isRunning = false;
  #reportedBytes = 0;

  constructor(context: Pick<StoreContext, 'host' | 'options'>, pool: RangeCachePool) {
    this.#context = context;
    this.#pool = pool;
  }

  endTurn(): void {
    if (this.#isRunning || this.#pool.filling === undefined) return;
    this.#isRunning = true;
    if (!this.#pool.filling.prefetchFill(this.#schedule)) this.#schedule();
  }

  tick(): void {
    for (const cache of this.#pool.caches) if (this.#replicaOf(cache) === undefined) cache.clear();
    const { bytes } = this.#pool.stats;
    if (bytes !== this.#reportedBytes) this.#context.options.onRangeCacheSize?.(bytes);
    this.#reportedBytes = bytes;
    // Queued reads run outside the turns of the host.
    this.endTurn();
  }

  storeStats(): { readonly rangeCache: RangeCacheStats } {
    return { rangeCache: { ...this.#pool.stats } };
  }

  readonly #schedule = (): void => this.#context.host.background.schedule('cache', this.#step);

  readonly #step = (): number => {
    this.#isRunning = false;
    const cache = this.#pool.filling;
    if (cache === undefined) return 0;
    const replica = this.#replicaOf(cache);
    if (replica !== undefined) this.#context.host.attempt(replica, () => cache.continueFill());
    if (this.#replicaOf(cache) === undefined) cache.clear();
    this.endTurn();
    return 0;
  };

  /** Returns undefined if the replica has stopped, or a snapshot has replaced its state. */
  #replicaOf(cache: { readonly gid: number }): DataReplica | undefined {
    const replica = this.#context.host.replica(cache.gid);
    const isRunning = isDataReplica(replica) && replica.broken === undefined;
    return isRunning && replica.machine.ranges === cache ? replica : undefined;
  }
}
