import type { StoreId } from '@flotilla/base';
import { neverRare, type RareBranches } from '@flotilla/ports';
import type { ReplicaPlace } from '@flotilla/wire';

/**
 * Chooses the source replica to copy from: the local one, then a connected follower, and last the leader,
 * which is busiest. A store that failed a request is avoided for a while.
 */
export class Sources {
  readonly #own: StoreId;
  readonly #isUp: (storeId: StoreId) => boolean;
  readonly #rare: RareBranches;
  /** When each avoided store becomes eligible again. */
  readonly #avoided = new Map<StoreId, number>();
  #last: StoreId | undefined;

  constructor(own: StoreId, isUp: (storeId: StoreId) => boolean, rare: RareBranches = neverRare) {
    this.#own = own;
    this.#isUp = isUp;
    this.#rare = rare;
  }

  /** Returns undefined if no replica is eligible. */
  pick(replicas: readonly ReplicaPlace[], leader: StoreId | undefined, nowMs: number): StoreId | undefined {
    const canAsk = (storeId: StoreId): boolean =>
      (storeId === this.#own || this.#isUp(storeId)) && (this.#avoided.get(storeId) ?? 0) <= nowMs;
    const able = replicas.map((place) => place.storeId).filter(canAsk);
    if (this.#rare.take('copy-from-last')) return able.includes(leader ?? '') ? leader : able.at(-1);
    // Stay with the previous store, but use the leader only while there is no alternative.
    const isGood = this.#last !== undefined && this.#last !== leader && able.includes(this.#last);
    const picked = able.includes(this.#own)
      ? this.#own
      : isGood
        ? this.#last
        : (able.find((storeId) => storeId !== leader) ?? able[0]);
    this.#last = picked;
    return picked;
  }

  avoid(storeId: StoreId, untilMs: number): void {
    // Bounds the map, which accumulates stores that have left the group.
    if (this.#avoided.size >= 32) this.#avoided.clear();
    this.#avoided.set(storeId, untilMs);
  }
}
