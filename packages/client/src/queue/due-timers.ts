import { quote } from '@flotilla/base';
import { scan } from '../calls/ranges.ts';
import type { Scope } from '../calls/scope.ts';
import { InvalidValueError } from '../errors.ts';
import {
  decodeTimer,
  isUnreadable,
  parseTimerKey,
  TIMERS,
  type Timer,
  timerKey,
  type Unreadable,
} from './layout.ts';
import { backoffMs, clusterNow } from './time.ts';

/** How many timers a worker chooses among, for each job that it wants. */
const SPREAD_MAX = 64;
const SCAN_LIMIT_MAX = 512;
/** A worker without competitors scans for this multiple of the jobs that it wants, or of its last scan if it has used that up in time. */
const AHEAD_FACTOR = 4;
/** How long it uses the rest of a scan. */
const AHEAD_MS = 1_000;
/** A timer is committed a little after its time was read. */
const LOOKBACK_MS = 100;
/** The interval of scans from the beginning is this multiple of their duration, within the bounds. */
const FULL_SCAN = { factor: 200, minMs: 1_000, maxMs: 30_000 };
/** How long a due job is skipped while the stores still count it as running. */
const SKIP_MS = 500;

interface Stray {
  readonly count: number;
  /** The monotonic time until which it is skipped. */
  readonly untilMs: number;
}

/**
 * Finds due jobs for one worker. Deleted timers can slow a scan until the stores compact them, so most scans start where the
 * last one found its first timer. Occasional scans from the beginning find the timers that were written behind that point.
 */
export class DueTimers {
  readonly #scope: Scope;
  readonly #signal: AbortSignal;
  readonly #isOwn: (id: string) => boolean;
  readonly #onUnreadable: (error: Unreadable) => void;
  /** By ID, the monotonic time until which a job is skipped. */
  readonly #skipped = new Map<string, number>();
  /** By key, the timers that their pointers did not name, and how often. Those that a complete scan misses are forgotten. */
  #strays = new Map<string, Stray>();
  /** The due timers that the last scan found and that were not chosen yet, in order. */
  #ahead: { readonly timers: Timer[]; readonly limit: number; readonly untilMs: number } | undefined;
  #spread = 1;
  #from = 0;
  #fullScanAtMs = 0;
  #lastFullScanMs = 0;

  /** `isOwn` tells whether the worker has an attempt of a job. */
  constructor(
    scope: Scope,
    signal: AbortSignal,
    isOwn: (id: string) => boolean,
    onUnreadable: (error: Unreadable) => void,
  ) {
    this.#isOwn = isOwn;
    this.#scope = scope;
    this.#signal = signal;
    this.#onUnreadable = onUnreadable;
  }

  /** Whether the worker has recently lost a race. */
  get hasCompetitors(): boolean {
    return this.#spread > 1;
  }

  /** Chooses up to `wanted` of the first due timers. `hasMore` is false if no others are due at `now`. */
  async choose(wanted: number): Promise<{ timers: Timer[]; hasMore: boolean; now: number }> {
    const { clock, random } = this.#scope.core.ports;
    const now = await clusterNow(this.#scope, { signal: this.#signal });
    const startMs = clock.monoMs();
    const ahead = this.#ahead !== undefined && startMs < this.#ahead.untilMs ? this.#ahead : undefined;
    if (ahead !== undefined && ahead.timers.length > 0)
      return { timers: ahead.timers.splice(0, wanted), hasMore: true, now };
    for (const [id, untilMs] of this.#skipped) if (untilMs <= startMs) this.#skipped.delete(id);
    const isFull = startMs >= this.#fullScanAtMs;
    const from = isFull ? 0 : Math.min(this.#from, now);
    const { hasCompetitors } = this;
    const sought = hasCompetitors
      ? this.#spread * wanted
      : AHEAD_FACTOR * Math.max(wanted, ahead?.limit ?? 0);
    const limit = Math.min(SCAN_LIMIT_MAX, Math.round(sought));
    // `rewind` may lower it during the scan.
    this.#from = now - LOOKBACK_MS;
    const timers = await this.#scan(from, now, limit).catch((error) => {
      this.rewind(from);
      throw error;
    });
    if (isFull) this.#planFullScan(clock.monoMs() - startMs);
    const hasMore = timers.length === limit || timers.length > wanted;
    this.#ahead = hasCompetitors
      ? undefined
      : { timers: timers.splice(wanted), limit, untilMs: startMs + AHEAD_MS };
    while (timers.length > wanted) timers.splice(random.below(timers.length), 1);
    return { timers, hasMore, now };
  }

  /** Returns the time of the first timer after `now`, if there is one within `withinMs`. */
  async nextAfter(now: number, withinMs: number): Promise<number | undefined> {
    return (await this.#scan(now + 1, now + withinMs, 1))[0]?.at;
  }

  /** Returns the time of the queue's first timer, or infinity. It does not affect the worker's scans. */
  async firstAt(signal: AbortSignal): Promise<number> {
    for await (const { key } of scan(this.#scope, { prefix: TIMERS, limit: 1, signal }))
      return parseTimerKey(key)?.at ?? 0;
    return Number.POSITIVE_INFINITY;
  }

  /** Makes the next scan include the timers of this time. */
  rewind(at: number): void {
    this.#from = Math.min(this.#from, at);
  }

  /** Makes the next choice scan again, so that it finds the chosen timers that were not claimed. */
  forgetAhead(): void {
    this.#ahead = undefined;
  }

  /** Workers that compete spread their choices. A lone worker takes the jobs in order. */
  noteRace(isWon: boolean): void {
    if (!isWon) this.forgetAhead();
    this.#spread = isWon ? Math.max(1, 0.9 * this.#spread) : Math.min(SPREAD_MAX, 4 * this.#spread);
  }

  skip(id: string): void {
    this.#skipped.set(id, this.#scope.core.ports.clock.monoMs() + SKIP_MS);
  }

  /** A restore may be writing the job's records, and any change would interfere with it. The timer is therefore only skipped. */
  skipStray({ id, at }: Timer): void {
    const key = timerKey(at, id);
    const count = (this.#strays.get(key)?.count ?? 0) + 1;
    this.#strays.set(key, {
      count,
      untilMs: this.#scope.core.deadlineMs(backoffMs(this.#scope, SKIP_MS, count)),
    });
    const message = 'it is not the current timer of its job';
    const text = `${quote(this.#scope.keys.describe(key))} is skipped, because ${message}: finish any restore, and list the incomplete jobs`;
    this.#onUnreadable(new InvalidValueError(text, key, 0, [{ path: [], message }]));
  }

  /** Uses the shorter of two durations, because one scan may have waited for an election. */
  #planFullScan(tookMs: number): void {
    const { factor, minMs, maxMs } = FULL_SCAN;
    const intervalMs = factor * Math.min(tookMs, this.#lastFullScanMs);
    this.#lastFullScanMs = tookMs;
    this.#fullScanAtMs = this.#scope.core.deadlineMs(Math.min(maxMs, Math.max(minMs, intervalMs)));
  }

  /** Reads past the timers that cannot be claimed, so that they block no other job. */
  async #scan(from: number, until: number, limit: number): Promise<Timer[]> {
    const timers: Timer[] = [];
    const strays = new Map<string, Stray>();
    const startMs = this.#scope.core.ports.clock.monoMs();
    const range = { from: timerKey(from), to: timerKey(until + 1), signal: this.#signal };
    let page: { readonly limit: number; readonly after?: Uint8Array } = { limit };
    for (;;) {
      let left = page.limit;
      for await (const record of scan(this.#scope, { ...range, ...page })) {
        left--;
        page = { limit: SCAN_LIMIT_MAX, after: record.keyBytes };
        const timer = decodeTimer(this.#scope, record);
        if (isUnreadable(timer)) {
          this.#onUnreadable(timer);
          continue;
        }
        const stray = this.#strays.get(record.key);
        if (stray !== undefined) strays.set(record.key, stray);
        if (stray !== undefined && stray.untilMs > startMs) continue;
        this.rewind(timer.at);
        // The worker's own attempt is about to renew this expired claim, or to complete the job.
        if (timer.state.running === true && this.#isOwn(timer.id)) continue;
        if (!this.#skipped.has(timer.id) && timers.push(timer) === limit) return timers;
      }
      if (left === 0) continue;
      if (from === 0) this.#strays = strays;
      return timers;
    }
  }
}
