import type { StoreId } from '@flotilla/base';
import {
  addBands,
  type LoadColumn,
  TRAFFIC_SAMPLE_MS,
  type TrafficHistory,
  type TrafficSample,
} from '@flotilla/wire';
import { type TrafficSource, trafficBetween } from './traffic.ts';

export const HISTORY_MS = 3_600_000;

type StoreSample = TrafficSample & { readonly storeId: StoreId };

/**
 * Combines the histories of stores into columns that end at `nowMs`, oldest first. Samples are matched by their age,
 * so the clocks of the stores need not agree.
 */
export function* recordedColumns(
  histories: ReadonlyMap<StoreId, TrafficHistory>,
  nowMs: number,
): Generator<LoadColumn, void> {
  for (let ageMs = HISTORY_MS - TRAFFIC_SAMPLE_MS; ageMs >= 0; ageMs -= TRAFFIC_SAMPLE_MS) {
    const earlier: StoreSample[] = [];
    const later: StoreSample[] = [];
    for (const [storeId, history] of histories) {
      const pair = samplesAround(history, ageMs + TRAFFIC_SAMPLE_MS / 2);
      if (pair === undefined) continue;
      earlier.push({ storeId, ...pair[0] });
      later.push({ storeId, ...pair[1] });
    }
    if (later.length === 0) continue;
    const bands = new Array<number>(Math.max(...later.map(({ bandCount }) => bandCount))).fill(0);
    for (const { loads } of later) addBands(bands, loads);
    yield {
      atMs: nowMs - ageMs,
      bands,
      traffic: trafficBetween(sourceOf(earlier, []), sourceOf(later, bands)),
      ...(later.length < histories.size ? { isPartial: true } : {}),
    };
  }
}

/** Returns the samples before and after a time. The last two samples also stand for the time since. */
function samplesAround(
  { nowMs, samples }: TrafficHistory,
  ageMs: number,
): readonly [TrafficSample, TrafficSample] | undefined {
  const next = samples.findIndex(({ counters }) => counters.atMs >= nowMs - ageMs);
  const at = next < 0 ? samples.length - 1 : next;
  const [before, after] = [samples[at - 1], samples[at]];
  return before && after && [before, after];
}

function sourceOf(samples: readonly StoreSample[], operations: readonly number[]): TrafficSource {
  return {
    status: { stores: samples.map(({ readMs, writeMs }) => ({ up: true, readMs, writeMs })) },
    counters: samples.map(({ storeId, counters }) => ({ storeId, ...counters })),
    operations,
  };
}
