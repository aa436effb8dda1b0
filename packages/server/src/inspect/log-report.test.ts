import { expect, test } from 'vitest';
import { reportLog } from './log-report.ts';

test('a log whose hard state is older than its entries is corrupt', () => {
  const group = { gid: 3, incarnation: 9 };
  const entry = { index: 1, term: 2, kind: 0 as const, data: new Uint8Array() };
  const runs = function* () {
    yield { first: 1, entries: [entry], damage: undefined };
  };
  const reportOf = (term: number) =>
    reportLog({ group, record: undefined, hardState: { term, vote: 0, commit: 1 }, damage: [], runs }).damage;
  expect(reportOf(2)).toEqual([]);
  expect(reportOf(1)).toEqual(['entry 1 has term 2, but the hard state is older']);
});
