import { encodeBands, type TrafficHistory } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { recordedColumns } from './recorded-columns.ts';

const zero = { writes: 0, notLeader: 0, overloaded: 0, expired: 0, cpuMs: 0, memoryBytes: 1 };

/** A store that has served `rate` reads per second in one band. Its timer is slightly late. */
function historyOf(count: number, startMs: number, band: number, rate: number): TrafficHistory {
  const samples = Array.from({ length: count }, (_, at) => ({
    counters: { ...zero, atMs: startMs + at * 10_100, reads: at * 10.1 * rate },
    readMs: rate,
    writeMs: 0,
    bandCount: 2,
    loads: encodeBands([0, 0].with(band, rate)),
  }));
  return { nowMs: startMs + count * 10_100 - 1_000, samples };
}

test('the histories of stores with different clocks are summed without gaps', () => {
  const histories = new Map([
    ['s1', historyOf(361, 0, 0, 100)],
    ['s2', historyOf(361, 987_654_321, 1, 20)],
  ]);
  const columns = [...recordedColumns(histories, 4_000_000)];
  expect([columns.length, columns[0]?.atMs, columns.at(-1)?.atMs]).toEqual([360, 410_000, 4_000_000]);
  for (const { bands, traffic, isPartial } of columns)
    expect([bands, traffic?.reads, traffic?.readMs, isPartial]).toEqual([[100, 20], 120, 100, undefined]);
});

test('columns are marked while a store has no history', () => {
  const histories = new Map([
    ['s1', historyOf(4, 0, 0, 100)],
    ['s2', historyOf(2, 0, 1, 20)],
  ]);
  expect(
    [...recordedColumns(histories, 0)].map(({ traffic, isPartial }) => [traffic?.reads, isPartial]),
  ).toEqual([
    [100, true],
    [100, true],
    [120, undefined],
    [120, undefined],
  ]);
  expect([...recordedColumns(new Map([['s1', { nowMs: 0, samples: [] }]]), 0)]).toEqual([]);
});
