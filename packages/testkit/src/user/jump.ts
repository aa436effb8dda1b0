import { FlotillaError } from '@flotilla/base';
import { type Planner, plannersOf } from '@flotilla/client/internal/planners';
import { defaultWatchPolicy, FEED_RENEWAL_MS } from '@flotilla/wire';
import type { SimCluster } from '../sim-cluster.ts';
import type { Programs } from './programs.ts';

/** A skip ends this long before the next event, so that the processes have recovered by then. */
const LEAD_MS = 1_000;
/** A shorter skip would cost more than it saves. */
const SKIP_MS_MIN = 5_000;
/** The stores report how long a poll has waited as 32 bits of ms. */
const SKIP_MS_MAX = 2 ** 31;
/** The clients are idle if they have made no request for this long. */
const STEP_MS = 200;
/** How long a jump waits for short sleeps and overdue jobs, which may never end. It waits twice as long for open calls. */
const PATIENCE_MS = 60_000;
/** The same after a skip that has not ended at an event. */
const SHORT_PATIENCE_MS = 2_000;
/** A store's clock drifts, and a client's estimate of it is ahead. With this lag, a job is not early by `cluster.now()`. */
const STORE_LAG_MS = 100;

/** What only the `TestCluster` knows. */
export interface Activity {
  /** The number of requests that the clients have made. */
  requests(): number;
  openCalls(): number;
  hasStorm(): boolean;
}

/**
 * Skips to `LEAD_MS` before a time of the simulation. To the processes, this is a pause of them all during which their
 * clocks have kept running and were synchronized. A step of only the wall clocks would be a fault, which the stores resist.
 */
export function skipTowards({ world: { time, events }, stores, clients }: SimCluster, untilMs: number): void {
  const ms = untilMs - LEAD_MS - time.monoMs();
  time.skip(ms);
  for (const { clock } of [...stores, ...clients]) clock.skipped(ms);
  for (const store of stores) store.stepClock(time.wallMs() - STORE_LAG_MS - store.clock.wallMs());
  events.tell(`time skips to ${new Date(time.wallMs()).toISOString()}`);
}

/** Lets time pass as `advance` does, but skips the periods in which the application has nothing to do. */
export class Jump {
  readonly #cluster: SimCluster;
  readonly #programs: Programs;
  readonly #activity: Activity;
  readonly #ended = new AbortController();

  constructor(cluster: SimCluster, programs: Programs, activity: Activity) {
    this.#cluster = cluster;
    this.#programs = programs;
    this.#activity = activity;
  }

  async run(ms: number): Promise<void> {
    const end = this.#programs.sleep(ms);
    await Promise.race([end, this.#skipUntil(this.#nowMs + ms).then(() => end)]);
    this.#ended.abort();
  }

  get #nowMs(): number {
    return this.#cluster.world.time.monoMs();
  }

  get #planners(): Planner[] {
    return this.#cluster.clients.flatMap(({ core }) => [...plannersOf(core)]);
  }

  get #mustNotSkip(): boolean {
    return this.#activity.hasStorm() || this.#planners.some((planner) => planner.hasRunningJobs());
  }

  /** A watch of the application must renew its feeds, which outlive a missed renewal by the retention time. */
  get #skipMsMax(): number {
    const watches = this.#cluster.clients.reduce((sum, { core }) => sum + core.watches.size, 0);
    const own = this.#planners.filter((planner) => planner.isWatching()).length;
    if (watches <= own) return SKIP_MS_MAX;
    const { retentionMs } = defaultWatchPolicy;
    const configuredMs = this.#cluster.newestConfig()?.policy.watchRetentionMs ?? retentionMs;
    return configuredMs < retentionMs ? FEED_RENEWAL_MS : retentionMs;
  }

  async #skipUntil(endMs: number): Promise<void> {
    const activity = this.#activity;
    let wait = { sinceMs: this.#nowMs, patienceMs: PATIENCE_MS };
    while (endMs - this.#nowMs > SKIP_MS_MIN) {
      const requests = activity.requests();
      await this.#programs.sleep(STEP_MS);
      if (this.#mustNotSkip) {
        wait = { sinceMs: this.#nowMs, patienceMs: PATIENCE_MS };
        continue;
      }
      const waitedMs = this.#nowMs - wait.sinceMs;
      const isPatient = waitedMs < wait.patienceMs;
      const hasCalls = (): boolean => activity.openCalls() > 0 && waitedMs < 2 * wait.patienceMs;
      if (hasCalls() || (isPatient && activity.requests() !== requests)) continue;

      const events = await this.#findEvents();
      const nowMs = this.#nowMs;
      if (this.#mustNotSkip || hasCalls() || (isPatient && events.some((atMs) => atMs <= nowMs))) continue;
      const eventMs = Math.min(endMs, ...events.filter((atMs) => atMs > nowMs));
      const untilMs = Math.min(eventMs, nowMs + this.#skipMsMax);
      if (untilMs - nowMs > SKIP_MS_MIN) skipTowards(this.#cluster, untilMs);
      if (untilMs === eventMs) {
        wait = { sinceMs: untilMs, patienceMs: PATIENCE_MS };
        await this.#programs.sleep(untilMs - this.#nowMs);
      } else wait = { sinceMs: this.#nowMs, patienceMs: SHORT_PATIENCE_MS };
    }
  }

  /** Returns the times of the simulation at which the application has work. Work that is unfinished counts as past. */
  async #findEvents(): Promise<number[]> {
    const { time } = this.#cluster.world;
    const dueAt = (planner: Planner): Promise<number> =>
      planner.dueAt(this.#ended.signal).catch((error) => {
        if (error instanceof FlotillaError) return Number.NEGATIVE_INFINITY;
        throw error;
      });
    const jobs = await Promise.all(this.#planners.map(dueAt));
    // A loop that polls would otherwise prevent every skip.
    const sleeps = [...this.#programs.sleeps].map(({ ms, endMs }) =>
      ms < PATIENCE_MS ? Number.NEGATIVE_INFINITY : endMs,
    );
    return [...jobs.map((at) => at - time.wallMs() + time.monoMs()), ...sleeps];
  }
}
