import type { Instant } from '../backup/periods.ts';
import type { Change } from './read-history.ts';

/** An idle cluster has no points, so two consecutive ones can belong to unrelated deletes. */
const PAUSE_MS_MAX = 60_000;

export interface Deletion {
  readonly before: Instant;
  readonly last: Instant;
  readonly deletes: number;
  /** The writes in the same points, which `before` lacks. */
  readonly writes: number;
  /** The deletes of the point `before`, which may be the start of the same mistake. */
  readonly earlierDeletes: number;
}

/** Finds the largest deletion in a history. One deletion continues after each point that has more deletes than writes. */
export class LargestDeletion {
  found: Deletion | undefined;
  #current: Deletion | undefined;
  #previous: Change | undefined;

  add(change: Change): void {
    const { point, before, deletes, writes } = change;
    const previous = this.#previous;
    this.#previous = change;
    if (deletes === 0) return;
    const current = this.#current;
    const continues =
      previous !== undefined &&
      previous.deletes > previous.writes &&
      point.time - previous.point.time <= PAUSE_MS_MAX;
    this.#current =
      continues && current !== undefined
        ? { ...current, last: point, deletes: current.deletes + deletes, writes: current.writes + writes }
        : { before, last: point, deletes, writes, earlierDeletes: previous?.deletes ?? 0 };
    if (this.#current.deletes >= (this.found?.deletes ?? 0)) this.found = this.#current;
  }
}
