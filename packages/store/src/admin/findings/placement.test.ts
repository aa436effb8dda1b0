import type { ClusterConfig, GroupStatus, StatusProblem } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { StoreReport } from '../status/report.ts';
import { findInPlacement } from './placement.ts';

/** Groups 0 and 1 run on s1, s2 and s3. Each place is `zone/node`, optionally with `/down` or `/draining`. */
function findings(...places: readonly string[]): StatusProblem[] {
  const stores = places.map((place, at) => {
    const [zone, node, state] = place.split('/');
    return { storeId: `s${at + 1}`, zone, node, draining: state === 'draining', up: state !== 'down' };
  });
  const problems: StatusProblem[] = [];
  findInPlacement({
    config: { groups: [], stores } as unknown as ClusterConfig,
    groups: [0, 1].map((gid) => ({ gid, replicas: stores.slice(0, 3) }) as unknown as GroupStatus),
    reports: new Map(
      stores
        .filter(({ up }) => up)
        .map(({ storeId, node }) => [storeId, { vitals: { node } } as StoreReport]),
    ),
    addProblem: (problem) => void problems.push(problem),
  });
  return problems;
}

test('groups across three zones, or on stores without locations, need no advice', () => {
  expect([findings('a/m', 'b/n', 'c/o'), findings('', '', '')]).toEqual([[], []]);
});

test('a zone that holds quorums is reported once, with a replacement in an unused zone', () => {
  expect(findings('a/m', 'b/n', 'a/o', 'b/p', 'c/q/down', 'c/r/draining', 'c/s')).toEqual([
    {
      severity: 'advice',
      what: 'losing zone a would leave group 1 and the controller group without a quorum',
      evidence: 'stores s1 and s3 run there',
      next: 'move replicas to another failure domain',
      command: 'flotilla replace 0 --from s3 --to s7',
    },
  ]);
});

test('no replacement is suggested if it would only move the quorum to another zone', () => {
  expect(findings('a/m', 'b/n', 'a/o', 'b/p')).toMatchObject([{ command: '' }]);
});

test('a group gets no advice to move replicas while one of its stores is down', () => {
  expect(findings('a/m/down', 'a/n/down', 'a/o/down', 'b/p', 'c/q')).toEqual([]);
  expect(findings('a/m', 'b/n/down', 'a/o', 'c/p')).toEqual([]);
});

test('within one zone, replicas that share a node are separated', () => {
  expect(findings('a/m', 'a/m', 'a/n', 'a/o')).toMatchObject([
    { what: expect.stringContaining('losing node m'), command: 'flotilla replace 0 --from s2 --to s4' },
  ]);
});

test('a store without a zone is reported if others have one', () => {
  expect(findings('a', '', 'c')).toMatchObject([{ what: 'the zone of store s2 is unknown' }]);
});
