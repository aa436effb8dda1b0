import type { Instant } from '@flotilla/client/internal/timelines';
import type { Change } from './read-history.ts';

/** Deletes that are further apart count as unrelated. */
const PAUSE_MS_MAX = 60_000;

export interface Deletion {
  readonly before: Instant;
  readonly last: Instant;
  readonly deletes: number;
  /** The writes in the same points, which `before` lacks. */
  readonly writes: number;
  /** The deletes of the point `before`, which may be the start of the same mistake. */
  readonly earlierDeletes: number;
  /** The deletes of that point and all before it. */
  readonly allEarlierDeletes: number;
}

/**
 * Finds the largest deletion in a history. A deletion continues after a point whose deletes outnumber the writes in it and since.
 * Points that do not change the prefix have no effect, so neither has the traffic of other clients.
 */
export class LargestDeletion {
  found: Deletion | undefined;
  #current: Deletion | undefined;
  /** The last point that had deletes. */
  #previous: Change | undefined;
  #writesSince = 0;
  #deletes = 0;

  add(change: Change): void {
    const { point, before, deletes, writes } = change;
    if (deletes === 0) {
      this.#writesSince += writes;
      return;
    }
    const [current, previous, between] = [this.#current, this.#previous, this.#writesSince];
    const continues =
      previous !== undefined &&
      previous.deletes > previous.writes + between &&
      point.time - previous.point.time <= PAUSE_MS_MAX;
    const earlierDeletes = previous?.point.time === before.time ? previous.deletes : 0;
    this.#current =
      continues && current !== undefined
        ? {
            ...current,
            last: point,
            deletes: current.deletes + deletes,
            writes: current.writes + between + writes,
          }
        : { before, last: point, deletes, writes, earlierDeletes, allEarlierDeletes: this.#deletes };
    if (this.#current.deletes >= (this.found?.deletes ?? 0)) this.found = this.#current;
    this.#previous = change;
    this.#writesSince = 0;
    this.#deletes += deletes;
  }
}
