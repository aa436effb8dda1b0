import { expect, test } from 'vitest';
import { entryReports } from './entry-report.ts';

test('a listing that starts after a corrupt run omits it', () => {
  const entry = (index: number) => ({ index, term: 1, kind: 0 as const, data: new Uint8Array() });
  const runs = function* () {
    yield { first: 1, entries: [entry(1)], damage: undefined };
    yield { first: 2, entries: [], damage: 'checksum mismatch' };
    yield { first: 5, entries: [entry(5), entry(6)], damage: undefined };
  };
  const log = {
    group: { gid: 3, incarnation: 9 },
    record: undefined,
    hardState: undefined,
    damage: [],
    runs,
  };
  const indexesFrom = (from: number) => [...entryReports(log, from)].map(({ index }) => index);
  expect(indexesFrom(2)).toEqual([2, 5, 6]);
  expect(indexesFrom(4)).toEqual([4, 5, 6]);
  expect(indexesFrom(5)).toEqual([5, 6]);
});
