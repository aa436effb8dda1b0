import type { StoreId } from '@flotilla/base';
import { type Failpoints, noFailpoints } from '@flotilla/ports';
import type { ReplicaPlace } from '@flotilla/wire';

/**
 * Chooses the source replica to copy from: the local one, then a connected follower, and last the leader,
 * which is busiest. A store that failed a request is avoided for a while.
 */
export class SourceSelector {
  readonly #own: StoreId;
  readonly #isUp: (storeId: StoreId) => boolean;
  readonly #failpoints: Failpoints;
  /** When each avoided store becomes eligible again. */
  readonly #avoided = new Map<StoreId, number>();
  #last: StoreId | undefined;

  constructor(own: StoreId, isUp: (storeId: StoreId) => boolean, failpoints: Failpoints = noFailpoints) {
    this.#own = own;
    this.#isUp = isUp;
    this.#failpoints = failpoints;
  }

  /** Returns undefined if no replica is eligible. */
  pick(replicas: readonly ReplicaPlace[], leader: StoreId | undefined, nowMs: number): StoreId | undefined {
    const isEligible = (storeId: StoreId): boolean =>
      (storeId === this.#own || this.#isUp(storeId)) && (this.#avoided.get(storeId) ?? 0) <= nowMs;
    const eligible = replicas.map((place) => place.storeId).filter(isEligible);
    if (this.#failpoints.take('copy-from-last'))
      return eligible.includes(leader ?? '') ? leader : eligible.at(-1);
    // Stay with the previous store, but use the leader only while there is no alternative.
    const canReuseLast = this.#last !== undefined && this.#last !== leader && eligible.includes(this.#last);
    const picked = eligible.includes(this.#own)
      ? this.#own
      : canReuseLast
        ? this.#last
        : (eligible.find((storeId) => storeId !== leader) ?? eligible[0]);
    this.#last = picked;
    return picked;
  }

  avoid(storeId: StoreId, untilMs: number): void {
    // Bounds the map, which accumulates stores that have left the group.
    if (this.#avoided.size >= 32) this.#avoided.clear();
    this.#avoided.set(storeId, untilMs);
  }
}
