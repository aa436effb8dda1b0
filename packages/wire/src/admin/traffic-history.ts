import type { StoreCounters } from './cluster-view.ts';

/** The recent traffic that each store records by itself, from which a console that opens draws the last hour. */

export const TRAFFIC_SAMPLE_MS = 10_000;
export const LOAD_BANDS_MAX = 256;

export interface TrafficSample {
  readonly counters: StoreCounters;
  /** The highest p99 latency since the previous sample; 0 without requests. */
  readonly readMs: number;
  readonly writeMs: number;
  readonly bandCount: number;
  /** The number and the operations per second of each busy band. */
  readonly loads: readonly (readonly [number, number])[];
}

export interface TrafficHistory {
  /** When it was read, on the store's monotonic clock. */
  readonly nowMs: number;
  /** Oldest first. Empty if the store did not report. */
  readonly samples: readonly TrafficSample[];
}

/** Sums the loads of shards into equally sized ranges. */
export function loadBands(operations: readonly number[]): number[] {
  const count = Math.min(operations.length, LOAD_BANDS_MAX);
  const bands = new Array<number>(count).fill(0);
  operations.forEach((load, shard) => {
    const band = Math.floor((shard * count) / operations.length);
    bands[band] = (bands[band] as number) + load;
  });
  return bands;
}
