import { Reader, Writer } from '@flotilla/base';
import type { StoreCounters } from './cluster-view.ts';

/** The recent traffic that each store records by itself, from which a console that opens draws the last hour. */

export const TRAFFIC_SAMPLE_MS = 10_000;
const LOAD_BANDS_MAX = 256;
/** The band's number as u8, and its operations per second as u32. */
const BAND_BYTES = 5;

export interface TrafficSample {
  readonly counters: StoreCounters;
  /** The highest p99 latency since the previous sample; 0 without requests. */
  readonly readMs: number;
  readonly writeMs: number;
  readonly bandCount: number;
  /** From {@link encodeBands}. An hour can have 90,000 bands, which are too many to decode in one turn. */
  readonly loads: Uint8Array;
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

/** Omits idle bands, so that the histories of all stores together grow with the shards and not with the stores. */
export function encodeBands(bands: readonly number[]): Uint8Array {
  const out = new Writer(BAND_BYTES * LOAD_BANDS_MAX);
  bands.forEach((load, band) => {
    if (load === 0) return;
    out.u8(band);
    out.u32(load);
  });
  return out.take();
}

export function addBands(sums: number[], encoded: Uint8Array): void {
  const from = new Reader(encoded);
  while (from.remaining >= BAND_BYTES) {
    const band = from.u8();
    sums[band] = (sums[band] ?? 0) + from.u32();
  }
}
