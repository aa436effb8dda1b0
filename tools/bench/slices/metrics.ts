import { availableParallelism } from 'node:os';
import { rounded } from '../lib/ratios.ts';
import { type Slice, WAKE_OPERATIONS } from './interleave.ts';
import { figureOf, type Observation, percentile, type Ratio, ratioOf, type Series } from './statistics.ts';

/** The figures that slices yield, and their table cells. */

/** The slices of one subject, by round. */
export type Rounds = readonly (readonly Slice[])[];

export interface Metric {
  readonly unit: string;
  readonly better: 'higher' | 'lower';
  readonly observe: (slice: Slice) => Observation;
}

/** Under continuous load, deferred work would compete with requests. It is charged as if it had used all cores. */
export const rate: Metric = {
  unit: '/s',
  better: 'higher',
  observe: ({ latenciesUs, seconds, deferredMs }) => [
    latenciesUs.length,
    seconds + deferredMs / 1000 / availableParallelism(),
  ],
};

export const medianLatency: Metric = {
  unit: ' ms',
  better: 'lower',
  observe: ({ latenciesUs }) => [percentile(latenciesUs, 50) / 1000, 1],
};

function perOperation(unit: string, amountOf: (slice: Slice) => number): Metric {
  return {
    unit,
    better: 'lower',
    observe: (slice) => [amountOf(slice), slice.latenciesUs.length + WAKE_OPERATIONS],
  };
}

export const totalCpu: Metric = perOperation(' µs', ({ serverMs, clientMs }) => 1000 * (serverMs + clientMs));
export const serverCpu: Metric = perOperation(' µs', ({ serverMs }) => 1000 * serverMs);
export const diskReads: Metric = perOperation(' KiB', ({ diskBytes }) => diskBytes / 1024);

export function figureIn({ observe }: Metric, rounds: Rounds): number {
  return figureOf(rounds.flat().map(observe));
}

export function figureCell(metric: Metric, rounds: Rounds): string {
  return rounded(figureIn(metric, rounds)) + metric.unit;
}

export function cpuShareCell(part: 'serverMs' | 'deferredMs', rounds: Rounds): string {
  const share = figureOf(rounds.flat().map((slice) => [slice[part], slice.serverMs + slice.clientMs]));
  return `${Math.round(100 * share)}%`;
}

/** Reveals background work that a timer starts between the slices. */
export function idleCoresCell(rounds: Rounds): string {
  return figureOf(rounds.flat().map(({ idle }) => idle)).toFixed(2);
}

export function p99Cell(rounds: Rounds): string {
  const all = rounds.flat().flatMap(({ latenciesUs }) => latenciesUs);
  return `${rounded(percentile(all, 99) / 1000)} ms`;
}

export function formatRatio({ value, low, high }: Ratio, better: Metric['better']): string {
  const text = `${value.toFixed(2)} (${low.toFixed(2)}–${high.toFixed(2)})`;
  const isLoss = (ratio: number): boolean => (better === 'higher' ? ratio < 1 : ratio > 1);
  if (!isLoss(value)) return text;
  return `${text}, ${isLoss(low) && isLoss(high) ? 'worse' : 'possibly worse'}`;
}

export function ratioCell({ observe, better }: Metric, measured: Rounds, reference: Rounds): string {
  const seriesOf = (rounds: Rounds): Series => rounds.map((slices) => slices.map(observe));
  return formatRatio(ratioOf(seriesOf(measured), seriesOf(reference)), better);
}

/** Both figures and their ratio. */
export function comparisonCells(metric: Metric, measured: Rounds, reference: Rounds): string[] {
  return [
    figureCell(metric, measured),
    figureCell(metric, reference),
    ratioCell(metric, measured, reference),
  ];
}
