import { expect, test } from 'vitest';
import { group, status } from '../testing/status.ts';
import { balancingAdvice } from './hot-store.ts';

const HOT_SPOT = {
  rates: [1_800, 0],
  hottest: 300,
  secondLeader: 's2',
  auto: false,
  firstAuto: true,
  format: 5,
  extensions: {},
};
const IDLE = { rates: [0, 0], hottest: 0 };
/** Group 1 is the only group of a pool. */
const PLACED = {
  placements: { 1: { regions: ['eu'] } },
  prefixPlacements: [{ prefix: '{eu}/', regions: ['eu'] }],
};

test.each<[string, Partial<typeof HOT_SPOT>, string[]]>([
  ['a hot spot without balancing', { format: 4 }, ['flotilla policy --auto on']],
  ['a hot spot with balancing', { auto: true }, ['flotilla rebalance --plan']],
  ['leaders on one store', { rates: [900, 900], secondLeader: 's1' }, ['flotilla scale --plan']],
  ['the only group of a pool', { auto: true, extensions: PLACED }, ['']],
  ['the only group outside a pool', { rates: [0, 1_800], extensions: PLACED }, ['']],
  [
    'leaders on one store outside a pool',
    { rates: [0, 900, 900], extensions: PLACED },
    ['flotilla scale --plan'],
  ],
  ['one hot shard', { hottest: 1_700 }, []],
  ['a light load', { rates: [999, 0] }, []],
  ['an even load', { rates: [9_000, 8_000] }, []],
  ['a single group', { rates: [9_000] }, []],
  ['an upgraded cluster', { ...IDLE, firstAuto: false }, ['flotilla policy --auto on']],
  ['an upgrade before finalization', { ...IDLE, firstAuto: false, format: 4 }, []],
  ['balancing that an operator has turned off', IDLE, []],
])('the advice for %s', async (_, change, commands) => {
  const { rates, hottest, secondLeader, auto, firstAuto, format, extensions } = { ...HOT_SPOT, ...change };
  const groups = rates.map((_, at) => ({ gid: at + 1, replicas: [] }));
  const config = async (number?: number) =>
    ({
      format,
      extensions,
      groups,
      stores: [],
      shards: [{}, {}],
      policy: { auto: number === 1 ? firstAuto : auto },
    }) as never;
  const found = status({
    groups: rates.map((operations, at) =>
      group(at + 1, { operations, leader: at === 0 ? 's1' : secondLeader }),
    ),
    hottest: [{ shard: 7, gid: 1, operations: hottest, cpuMs: 0, bytes: 0 }],
  });
  expect((await balancingAdvice({ config }, found)).map(({ command }) => command)).toEqual(commands);
});
