import type { StoreId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { type Clock, type Failpoints, noFailpoints, type PeerLinks } from '@flotilla/ports';

/** How far a timestamp may be ahead of the median of all stores' clocks. */
const AHEAD_MAX_MS = 2_000;
/** The rate at which log time advances while it is ahead of all clocks. */
export const AHEAD_RATE = 0.9;
/** A store that has no peer clock sample this long after starting trusts its own clock. */
const COMPARE_MS_MAX = 1_000;

/** The range that contains a clock's offset from this store's clock, ms. */
interface Bounds {
  readonly min: number;
  readonly max: number;
}

/**
 * Log time: the leader's wall clock, capped at the median of all stores' clocks plus two seconds, and never
 * decreasing. A single faulty clock therefore cannot advance the cluster's time.
 *
 * Log time must not fall behind while the clock is distrusted, or it would jump forward afterwards and end TTLs
 * early. A slow clock is therefore replaced by the median, and the cap does not follow a median that steps back.
 * It does follow the median of more clocks than before, because the former one may have come from a faulty minority.
 *
 * If all clocks were ahead and are then corrected, log time continues from its current value, slightly slower
 * than the clocks. Otherwise it would stand still until they caught up, and every session opened in that
 * period would count as expired.
 */
export class LogClock {
  readonly #clock: Clock;
  readonly #links: PeerLinks;
  readonly #failpoints: Failpoints;
  readonly #last = new WeakMap<Replica, number>();
  #aheadMs = 0;
  /** Counted from the first observation, because opening the replicas before it can take seconds. */
  #compareUntilMs: number | undefined;
  /** The median wall time at local monotonic time 0. */
  #medianMs = Number.POSITIVE_INFINITY;
  /** How far log time may be ahead of the median. */
  #capMs = AHEAD_MAX_MS;
  #sampleCount = 0;
  #skewedStores: ReadonlySet<StoreId> = new Set();
  /** Log time that was ahead of the clock, and when that was seen. */
  #seen = { stamp: 0, atMs: 0 };

  constructor(clock: Clock, links: PeerLinks, failpoints: Failpoints = noFailpoints) {
    this.#clock = clock;
    this.#links = links;
    this.#failpoints = failpoints;
  }

  /** Samples the clock offsets of the connected stores. Called per tick, not per entry. */
  observe(storeIds: readonly StoreId[]): void {
    const offsets = new Map<StoreId, Bounds>();
    for (const storeId of storeIds) {
      const offset = this.#links.clockOffsetMs(storeId);
      if (offset === undefined) continue;
      const errorMs = this.#links.clockErrorMs?.(storeId) ?? 0;
      offsets.set(storeId, { min: offset - errorMs, max: offset + errorMs });
    }
    this.#compareUntilMs ??= this.#clock.monoMs() + COMPARE_MS_MAX;
    if (offsets.size > 0) this.#compareUntilMs = Number.NEGATIVE_INFINITY;
    const all = [{ min: 0, max: 0 }, ...offsets.values()];
    const median = { min: medianOf(all.map(({ min }) => min)), max: medianOf(all.map(({ max }) => max)) };
    // Imprecise samples neither prove a skew nor disprove one that was found earlier.
    const former = clamp(-this.#aheadMs, median);
    const offsetMs = Math.abs(former) > AHEAD_MAX_MS ? former : clamp(0, median);
    const medianMs = this.#clock.wallMs() + offsetMs - this.#clock.monoMs();
    const stepBackMs = this.#medianMs - medianMs;
    const hasMoreSamples = offsets.size > this.#sampleCount;
    this.#sampleCount = offsets.size;
    this.#aheadMs = 0 - offsetMs;
    this.#medianMs = medianMs;
    if (this.isTrusted || hasMoreSamples) this.#capMs = AHEAD_MAX_MS;
    else if (stepBackMs > AHEAD_MAX_MS) this.#capMs += stepBackMs;
    const off = [...offsets].filter(
      ([, { min, max }]) => Math.max(min - median.max, median.min - max) > AHEAD_MAX_MS,
    );
    this.#skewedStores = new Set(off.map(([storeId]) => storeId));
  }

  /** How far this store's clock is ahead of the median (negative: behind), less what delay can explain, ms. */
  get aheadMs(): number {
    return this.#aheadMs;
  }

  /** How far log time is ahead of both this store's clock and the median, ms. */
  get logLeadMs(): number {
    return this.nowMs() - Math.max(this.#clock.wallMs(), this.#medianMs + this.#clock.monoMs());
  }

  /** Connected stores whose clocks are skewed. */
  get storesOff(): ReadonlySet<StoreId> {
    return this.#skewedStores;
  }

  get isTrusted(): boolean {
    return Math.abs(this.#aheadMs) <= AHEAD_MAX_MS;
  }

  /** Whether the store has just started and has not compared its clock with a peer's yet. */
  get isUncompared(): boolean {
    return this.#compareUntilMs === undefined || this.#clock.monoMs() < this.#compareUntilMs;
  }

  /** Advances log time to at least the latest timestamp of a local group. */
  advanceTo(stamp: number): void {
    if (stamp > this.nowMs()) this.#seen = { stamp, atMs: this.#clock.monoMs() };
  }

  /** Returns the current log time, for entries and new sessions. */
  nowMs(): number {
    const monoMs = this.#clock.monoMs();
    // The cap uses the monotonic clock, because the wall clock may have jumped since the last observation.
    const medianMs = this.#medianMs + monoMs;
    const wallMs = this.#clock.wallMs();
    const isSlow = this.#sampleCount > 0 && wallMs < medianMs - AHEAD_MAX_MS;
    const byClock = isSlow ? medianMs : Math.min(wallMs, medianMs + this.#capMs);
    const byLog = this.#seen.stamp + AHEAD_RATE * (monoMs - this.#seen.atMs);
    return Math.max(0, Math.floor(Math.max(byClock, byLog)));
  }

  /** Returns a group's next timestamp, given that of its last applied entry. */
  next(replica: Replica, appliedStamp: number): number {
    const before = Math.max(appliedStamp, this.#last.get(replica) ?? 0);
    const stamp = this.#failpoints.take('stamp-of-before') ? before : Math.max(this.nowMs(), before);
    this.#last.set(replica, stamp);
    return stamp;
  }
}

function medianOf(values: number[]): number {
  return values.sort((left, right) => left - right)[(values.length - 1) >> 1] as number;
}

function clamp(value: number, { min, max }: Bounds): number {
  return Math.min(Math.max(value, min), max);
}
