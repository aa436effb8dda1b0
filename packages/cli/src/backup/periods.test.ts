import { expect, test } from 'vitest';
import { type Instant, instantAt, periodsOf } from './periods.ts';
import { retainedBackups } from './prune.ts';

/** The times of a backup and its points. `~` marks a point after a gap, and `!` a broken one. */
function chain(backupId: string, times: string, clusterId = 'one'): Instant[] {
  return times.split(' ').map((text, at) => {
    const time = Number.parseInt(text, 10);
    const flags = { followsGap: at === 0 || text.endsWith('~'), isBroken: text.endsWith('!') };
    return {
      id: at === 0 ? backupId : `${backupId}/${time}`,
      backupId,
      clusterId,
      time,
      fileBytes: 1,
      ...flags,
    };
  });
}

const instants = [
  ...chain('a', '10 11 20 31'),
  ...chain('b', '30 31 40 60~ 70'),
  ...chain('c', '80 81 90 99!'),
  ...chain('d', '85'),
];

test('the periods of overlapping backups are joined', () => {
  expect(periodsOf(instants).map(({ from, to }) => `${from}-${to}`)).toEqual(['10-40', '60-70', '80-90']);
});

test('a time selects the last instant at or before it, even a broken one', () => {
  const ids = [10, 29, 30, 31, 40, 60, 86, 95, 100].map((time) => instantAt(instants, time).id);
  expect(ids).toEqual(['a', 'a/20', 'b', 'b/31', 'b/40', 'b/60', 'd', 'c/90', 'c/99']);
});

test('a time is refused before the first backup, in a gap, or if it fits two clusters', () => {
  expect(() => instantAt(instants, 9)).toThrow(/earliest recoverable time is .*010Z/);
  expect(() => instantAt(instants, 41)).toThrow(/gap.*040Z before.*060Z after/);
  expect(() => instantAt(instants, 79)).toThrow(/gap.*070Z before.*080Z after/);
  expect(() => instantAt([...instants, ...chain('e', '12 25', 'two')], 21)).toThrow('several clusters');
});

test.each([
  [0, 'abcd'],
  [29, 'abcd'],
  [31, 'bcd'],
  [79, 'bcd'],
  [80, 'cd'],
  [200, 'c'],
  [undefined, 'c'],
])('a period from %s retains the backups %s', (since, ids) => {
  expect([...retainedBackups(instants, since)].sort().join('')).toBe(ids);
});

test('among several clusters, only the live one is chosen without an ID', () => {
  const shared = [...chain('a', '10 11'), ...chain('b', '20 21', 'two')];
  for (const time of [20, Number.POSITIVE_INFINITY]) {
    expect(() => instantAt(shared, time, 'three')).toThrow(/--id a for cluster one.*--id b for cluster two/);
    expect(instantAt(shared, time, 'one').id).toBe('a/11');
  }
  expect(instantAt(shared, 19, 'two').id).toBe('a/11');
});

test('a time is refused while a cluster and its clone both record points', () => {
  const forked = [...chain('a', '10 11 20 30 40'), ...chain('b', '22 23 33 43'), ...chain('c', '50 51')];
  for (const time of [22, 31, 43]) expect(() => instantAt(forked, time)).toThrow('--id a or --id b');
  expect([21, 51].map((time) => instantAt(forked, time).id)).toEqual(['a/20', 'c/51']);
});
