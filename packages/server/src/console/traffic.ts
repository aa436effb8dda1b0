import type { ClusterOverview, StoreCounters, StoreStatus, Traffic } from '@flotilla/wire';

/** The parts of an overview from which traffic is derived. */
export interface TrafficSource extends Pick<ClusterOverview, 'counters' | 'operations'> {
  readonly status: { readonly stores: readonly Pick<StoreStatus, 'up' | 'readMs' | 'writeMs'>[] };
}

/** Counters older than this are no baseline: nobody was watching, and the average would hide what happened. */
const INTERVAL_MS_MAX = 15_000;

const counterNames = ['reads', 'writes', 'notLeader', 'overloaded', 'expired', 'cpuMs'] as const;
type Rates = Record<(typeof counterNames)[number], number>;

/** Returns the traffic between two overviews. A store that is missing from either contributes no rates. */
export function trafficBetween(earlier: TrafficSource | undefined, later: TrafficSource): Traffic {
  const baselines = new Map(earlier?.counters.map((counters) => [counters.storeId, counters]));
  const measured = later.counters.flatMap((counters) => {
    const rates = ratesBetween(baselines.get(counters.storeId), counters);
    return rates === undefined ? [] : [{ storeId: counters.storeId, ...rates }];
  });
  const total = (name: keyof Rates): number | null =>
    measured.length === 0 ? null : rounded(measured.reduce((sum, rates) => sum + rates[name], 0));
  const up = later.status.stores.filter((store) => store.up);
  // A latency of 0 means that there were no samples.
  const slowest = (name: 'readMs' | 'writeMs'): number | null =>
    Math.max(0, ...up.map((store) => store[name])) || null;
  const isComplete = measured.length === up.length;
  return {
    reads: isComplete ? total('reads') : null,
    writes: isComplete ? total('writes') : null,
    operations:
      isComplete || measured.length === 0 ? null : later.operations.reduce((sum, rate) => sum + rate, 0),
    readMs: slowest('readMs'),
    writeMs: slowest('writeMs'),
    notLeader: total('notLeader'),
    overloaded: total('overloaded'),
    expired: total('expired'),
    cpu: measured.map(({ storeId, cpuMs, reads, writes }) => ({
      storeId,
      percent: Math.round(cpuMs / 10),
      operations: rounded(reads + writes),
    })),
    memoryBytes: later.counters.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
  };
}

/** Returns the increase per second, or undefined if the store restarted or there is no recent baseline. */
function ratesBetween(earlier: StoreCounters | undefined, later: StoreCounters): Rates | undefined {
  if (earlier === undefined || counterNames.some((name) => later[name] < earlier[name])) return undefined;
  const elapsedMs = later.atMs - earlier.atMs;
  if (elapsedMs <= 0 || elapsedMs > INTERVAL_MS_MAX) return undefined;
  const rates = counterNames.map((name) => [name, ((later[name] - earlier[name]) * 1_000) / elapsedMs]);
  return Object.fromEntries(rates) as Rates;
}

function rounded(rate: number): number {
  return Math.round(10 * rate) / 10;
}
