import type { StatusProblem } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { FindingContext } from './context.ts';
import { findHotStore } from './hot-store.ts';

const STORES = ['s1', 's2', 's3'];
const HOT_SPOT = { work: [1_800, 0], shards: 6, secondLeader: 's2', policy: {}, extensions: {}, down: '' };
const AUTO = { auto: true };
/** Group 1 is the only group of a pool. */
const PLACED = {
  placements: { 1: { regions: ['eu'] } },
  prefixPlacements: [{ prefix: '{eu}/', regions: ['eu'] }],
};

function findingsOf(change: Partial<typeof HOT_SPOT>): StatusProblem[] {
  const { work, shards, secondLeader, policy, extensions, down } = { ...HOT_SPOT, ...change };
  const led = work.map((total, at) => ({
    gid: at + 1,
    role: 'leader',
    leader: at === 0 ? 's1' : secondLeader,
    replicas: STORES.map((storeId) => ({ storeId })),
    // Few operations with large values.
    serving: Array.from({ length: shards }, (_, shard) => ({
      shard: at * shards + shard,
      rate: { work: total / shards, operations: 1 },
    })),
  }));
  const reportOf = (id: string) => ({
    vitals: { conditions: [] },
    replicas: led.filter(({ leader }) => leader === id),
  });
  const problems: StatusProblem[] = [];
  findHotStore({
    config: { policy, extensions, groups: led, stores: [], shards: new Array(work.length * shards).fill({}) },
    groups: led,
    reports: new Map(STORES.filter((id) => id !== down).map((id) => [id, reportOf(id)])),
    addProblem: (problem: StatusProblem) => problems.push(problem),
  } as unknown as FindingContext);
  return problems;
}

test.each<[string, Partial<typeof HOT_SPOT>, string[]]>([
  ['a hot spot without balancing', {}, ['flotilla policy --auto on']],
  ['a hot spot with balancing', { policy: AUTO }, ['flotilla rebalance --plan']],
  ['leaders on one store', { work: [900, 900], secondLeader: 's1' }, ['flotilla scale --plan']],
  ['the only group of a pool', { policy: AUTO, extensions: PLACED }, ['']],
  ['the only group outside a pool', { work: [0, 1_800], extensions: PLACED }, ['']],
  [
    'leaders on one store outside a pool',
    { work: [0, 900, 900], extensions: PLACED },
    ['flotilla scale --plan'],
  ],
  ['one hot shard', { shards: 1 }, []],
  ['a light load', { work: [999, 0] }, []],
  ['an even load', { work: [9_000, 8_000] }, []],
  ['a single group', { work: [9_000] }, []],
  ['a store that is down', { down: 's3' }, []],
])('the advice for %s', (_, change, commands) => {
  expect(findingsOf(change).map(({ command }) => command)).toEqual(commands);
});

test('the advice names what keeps the cluster from acting', () => {
  expect(findingsOf({ policy: { ...AUTO, maintenance: true } })[0]?.next).toContain('maintenance mode is on');
});
