import type { Histogram } from '@flotilla/base';
import { type HostStats, hostTuning } from '@flotilla/host';
import type { LogClock } from '../../log-clock.ts';
import type { StoreContext } from '../../node/context.ts';
import { type ConditionSource, collectConditions, countConditions } from '../conditions.ts';
import type { CopyLimits } from './copy-limits.ts';
import { RecentLatency } from './recent-latency.ts';
import { makeVitals, type Vitals } from './vitals.ts';

export interface VitalsSources {
  readonly logClock: LogClock;
  readonly readMs: () => Histogram;
  readonly conditions: readonly ConditionSource[];
  readonly copies: CopyLimits;
}

/** Tracks recent latencies and builds the vitals that this store reports to status requests. */
export class VitalsCollector {
  readonly #context: StoreContext;
  readonly #sources: VitalsSources;
  readonly #syncLatency: RecentLatency;
  readonly #writeLatency: RecentLatency;
  readonly #readLatency: RecentLatency;

  constructor(context: StoreContext, sources: VitalsSources) {
    const { host, now } = context;
    this.#context = context;
    this.#sources = sources;
    this.#syncLatency = new RecentLatency(() => host.stats().logSyncMs, now);
    this.#writeLatency = new RecentLatency(() => host.stats().commitMs, now);
    this.#readLatency = new RecentLatency(sources.readMs, now);
  }

  tick(): void {
    this.#syncLatency.tick();
    this.#writeLatency.tick();
    this.#readLatency.tick();
  }

  latencies(): { readonly readMs: number; readonly writeMs: number } {
    return { readMs: this.#readLatency.p99Ms, writeMs: this.#writeLatency.p99Ms };
  }

  storeStats(): { readonly findings: ReadonlyMap<string, number> } {
    const findings = countConditions(this.#sources.conditions);
    if (cannotKeepUp(this.#context.host.stats())) findings.set('slow-disk', 1);
    return { findings };
  }

  collect(): Vitals {
    const { host, ports, options } = this.#context;
    const { slowCopies } = this.#sources.copies;
    return makeVitals({
      ...(slowCopies.length > 0 ? { slowCopies } : {}),
      incarnation: options.incarnation,
      node: options.node,
      version: options.version,
      aheadMs: this.#sources.logClock.aheadMs,
      isStateSlow: cannotKeepUp(host.stats()),
      syncMs: this.#syncLatency.meanMs,
      writeMs: this.#writeLatency.p99Ms,
      readMs: this.#readLatency.p99Ms,
      disk: ports.disk,
      tuning: { ...hostTuning, ...options.tuning },
      peers: ports.links.peers(),
      conditions: collectConditions(this.#sources.conditions),
    });
  }
}

function cannotKeepUp({ isStateSlow, isLogSlow }: HostStats): boolean {
  return isStateSlow || isLogSlow === true;
}
