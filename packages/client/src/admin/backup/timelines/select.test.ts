import { expect, test } from 'vitest';
import { chain, modelOf } from './model.fixture.ts';
import type { Chain } from './model.ts';
import { periodsOf } from './periods.ts';
import { planPrune } from './retention.ts';
import { select } from './select.ts';

const chains = [
  chain('a', '10 11 20 31'),
  chain('b', '30 31 40 60~ 70'),
  chain('c', '80 81 90 99!'),
  chain('d', '85'),
];

function idAt(own: readonly Chain[], time: number | undefined, liveId?: string): string {
  return select(modelOf(own), { time, liveId }).chosen.id;
}

test('the periods of overlapping backups are joined', () => {
  expect(periodsOf(chains).map(({ from, to }) => `${from}-${to}`)).toEqual(['10-40', '60-70', '80-90']);
});

test('a covered time selects the last instant at or before it', () => {
  const ids = [10, 29, 30, 31, 40, 60, 86, 90].map((time) => idAt(chains, time));
  expect(ids).toEqual(['a', 'a/20', 'b', 'b/31', 'b/40', 'b/60', 'd', 'c/90']);
});

test('a time is refused before the first backup, in a gap, at a missing point and after the end', () => {
  expect(() => idAt(chains, 9)).toThrow(/earliest recoverable time is .*010Z/);
  expect(() => idAt(chains, 41)).toThrow(/gap.*040Z before.*060Z after/);
  expect(() => idAt(chains, 79)).toThrow(/gap.*070Z before.*080Z after/);
  expect(() => idAt(chains, 95)).toThrow(/is missing.*--at .*090Z/);
  expect(() => idAt(chains, undefined)).toThrow(/is missing.*--id c\/90/);
  expect(() => idAt(chains.slice(0, 1), 32)).toThrow(/was idle.*--at .*031Z/);
});

test.each([
  [0, ''],
  [29, ''],
  [31, 'a'],
  [79, 'a'],
  [80, 'ab'],
  [99, 'ab'],
])('a period from %i does not need the backups "%s"', (since, ids) => {
  expect(planPrune(modelOf(chains), { keep: 1, keepForMs: 99 - since, now: 99 }).removed.join('')).toBe(ids);
});

test('among several clusters, only the live one is chosen without a name', () => {
  const shared = [chain('a', '10 11 20'), chain('b', '20 21', 'two')];
  for (const time of [undefined, 20]) {
    expect(() => idAt(shared, time, 'three')).toThrow(
      /--timeline a for cluster one.*--timeline b for cluster two/,
    );
    expect(idAt(shared, time, 'one')).toBe('a/20');
  }
  expect(() => idAt(shared, 19, 'two')).toThrow('--timeline a for cluster one');
  expect(select(modelOf(shared), { time: 19, liveId: 'two', timeline: 'a' }).chosen.id).toBe('a/11');
  expect(select(modelOf(shared), { timeline: 'two' }).chosen.id).toBe('b/21');
});

test('a time is refused once a cluster and its clone have both recorded points', () => {
  const forked = [chain('a', '10 11 20 30 40'), chain('b', '22 23 33 43'), chain('c', '50 51')];
  for (const time of [22, 31, 43, 51])
    expect(() => idAt(forked, time)).toThrow(/--timeline a .*--timeline c/);
  expect(idAt(forked, 21)).toBe('a/20');
});
