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
