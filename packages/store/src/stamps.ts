import type { StoreId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { type Clock, neverRare, type PeerLinks, type RareBranches } from '@flotilla/ports';

/** How far ahead of the stores' median a stamp may be, ms. */
const AHEAD_MAX_MS = 2_000;
/** Log time that is ahead of all clocks runs so fast, until they have caught up. */
export const AHEAD_RATE = 0.9;
/** A store that has heard no other clock so long after its start goes by its own. */
const COMPARE_MS_MAX = 1_000;

/**
 * Log time: the leader's wall clock, held down to the median of all stores' clocks plus two seconds, and
 * never less than what it stamped before. One store with a wild clock cannot drag the cluster's time along.
 *
 * All clocks may have been ahead together, and were corrected since. Time in the logs does not go back with them: it
 * goes on from where it is, a little slower than they do. Else it would stand still for as long as they were ahead, and
 * every session that is opened meanwhile would count as expired.
 */
export class Stamps {
  readonly #clock: Clock;
  readonly #links: PeerLinks;
  readonly #rare: RareBranches;
  readonly #last = new WeakMap<Replica, number>();
  #aheadMs = 0;
  /** Counted from the first look at the others: opening the replicas may take seconds before that. */
  #compareUntilMs: number | undefined;
  /** What the median of all clocks shows when the monotonic one of this store shows 0. */
  #medianMs = Number.POSITIVE_INFINITY;
  #storesOff: ReadonlySet<StoreId> = new Set();
  /** Log time that was ahead of the clock, and when that was seen. */
  #seen = { stamp: 0, atMs: 0 };

  constructor(clock: Clock, links: PeerLinks, rare: RareBranches = neverRare) {
    this.#clock = clock;
    this.#links = links;
    this.#rare = rare;
  }

  /** Takes the offsets of the connected stores; called now and then, not per entry. */
  observe(storeIds: readonly StoreId[]): void {
    const offsets = new Map<StoreId, number>();
    for (const storeId of storeIds) {
      const offset = this.#links.clockOffsetMs(storeId);
      if (offset !== undefined) offsets.set(storeId, offset);
    }
    this.#compareUntilMs ??= this.#clock.monoMs() + COMPARE_MS_MAX;
    if (offsets.size > 0) this.#compareUntilMs = Number.NEGATIVE_INFINITY;
    const sorted = [0, ...offsets.values()].sort((left, right) => left - right);
    const median = sorted[(sorted.length - 1) >> 1] as number;
    this.#aheadMs = -median;
    this.#medianMs = this.#clock.wallMs() + median - this.#clock.monoMs();
    const off = [...offsets].filter(([, offset]) => Math.abs(offset - median) > AHEAD_MAX_MS);
    this.#storesOff = new Set(off.map(([storeId]) => storeId));
  }

  /** How far this store's clock is ahead of the median (negative: behind), ms. */
  get aheadMs(): number {
    return this.#aheadMs;
  }

  /** How far log time is ahead of both this store's clock and the median, ms. */
  get logLeadMs(): number {
    return this.nowMs() - Math.max(this.#clock.wallMs(), this.#medianMs + this.#clock.monoMs());
  }

  /** Connected stores that are not to be trusted with the time. */
  get storesOff(): ReadonlySet<StoreId> {
    return this.#storesOff;
  }

  get isTrusted(): boolean {
    return Math.abs(this.#aheadMs) <= AHEAD_MAX_MS;
  }

  /** The store has just started, and is trusted only because it has not heard another clock yet. */
  get isUncompared(): boolean {
    return this.#compareUntilMs === undefined || this.#clock.monoMs() < this.#compareUntilMs;
  }

  /** The newest log time of a group here. */
  hear(stamp: number): void {
    if (stamp > this.nowMs()) this.#seen = { stamp, atMs: this.#clock.monoMs() };
  }

  /** This store's time as stamps may show it, and new sessions. */
  nowMs(): number {
    const monoMs = this.#clock.monoMs();
    // By the monotonic clock: the other one may have been put forward since the others were looked at.
    const byClock = Math.min(this.#clock.wallMs(), this.#medianMs + monoMs + AHEAD_MAX_MS);
    const byLog = this.#seen.stamp + AHEAD_RATE * (monoMs - this.#seen.atMs);
    return Math.max(0, Math.floor(Math.max(byClock, byLog)));
  }

  /** Next stamp of a group whose machine has applied everything up to `applied`. */
  next(replica: Replica, appliedStamp: number): number {
    const before = Math.max(appliedStamp, this.#last.get(replica) ?? 0);
    const stamp = this.#rare.take('stamp-of-before') ? before : Math.max(this.nowMs(), before);
    this.#last.set(replica, stamp);
    return stamp;
  }
}
