import { DISK_RESERVE_BYTES } from '@flotilla/base';
import { EMPTY_CONFIG } from '@flotilla/controller';
import { type ClusterConfig, type GroupRecord, newGroupRecord } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Downtime } from './downtime.ts';
import { isWidespreadOutage, planRepairs, type RepairFacts } from './repair-plan.ts';

function group(gid: number, stores: string): GroupRecord {
  const places = stores.split(' ').map((storeId, at) => ({ raftId: at + 1, storeId, storeIncarnation: 'i' }));
  return newGroupRecord(gid, 1, places);
}

/** A store's zone is the letter of its ID. The controller runs on a1 alone. */
function configOf(stores: string, ...groups: readonly string[]): ClusterConfig {
  return {
    ...EMPTY_CONFIG,
    controller: group(0, 'a1'),
    groups: groups.map((members, at) => group(at + 1, members)),
    stores: stores.split(' ').map((storeId) => ({
      storeId,
      incarnation: 'i',
      address: '',
      addressVersion: 1,
      zone: storeId.charAt(0),
      draining: false,
    })),
  };
}

/** c1 is overdue, and each group holds 100 bytes. */
function plan(
  config: ClusterConfig,
  stores: Readonly<Record<string, { node?: string; spareBytes?: number }>> = {},
  facts: Partial<RepairFacts> = {},
): string[] {
  const running = config.stores.filter(({ storeId }) => storeId !== 'c1');
  const { repairs, blocked } = planRepairs({
    config: {
      ...config,
      stores: config.stores.map((store) => ({ ...store, node: stores[store.storeId]?.node })),
    },
    overdue: new Map([['c1', 60_000]]),
    live: new Map(
      running.map(({ storeId }) => [
        storeId,
        { diskTotalBytes: 1e12, diskFreeBytes: DISK_RESERVE_BYTES + (stores[storeId]?.spareBytes ?? 1_000) },
      ]),
    ),
    healthOf: () => ({ hasQuorum: true, bytes: 100 }),
    ...facts,
  });
  return [
    ...repairs.map(({ gid, to }) => `${gid} to ${to}`),
    ...[...blocked].map(([why, gids]) => `${gids}: ${why}`),
  ];
}

const spread = 'a1 b1 c1';

test('an unused zone is preferred, then fewer replicas, then more free space', () => {
  expect(plan(configOf('a1 a2 b1 c1 c2', spread, 'c2'), { a2: { spareBytes: 9_000 } })).toEqual(['1 to c2']);
  expect(plan(configOf('a1 b1 c1 c2 c3', spread, 'c2'), { c2: { spareBytes: 9_000 } })).toEqual(['1 to c3']);
  expect(plan(configOf('a1 b1 c1 c2 c3', spread), { c3: { spareBytes: 9_000 } })).toEqual(['1 to c3']);
});

test('a quorum is not concentrated in one zone or node, unless it already was', () => {
  expect(plan(configOf('a1 a2 b1 c1', spread))).toEqual(['1: domains']);
  expect(plan(configOf('a1 b1 c1 c2', spread), { a1: { node: 'n' }, c2: { node: 'n' } })).toEqual([
    '1: domains',
  ]);
  expect(plan(configOf('a1 a2 a3 c1', 'a1 a2 c1'))).toEqual(['1 to a3']);
});

test('the node of a voter that is down counts too', () => {
  const nodes = { a1: { node: 'n' }, b1: { node: 'n' }, f1: { node: 'n' } };
  const live = new Map(
    ['a1', 'd1', 'e1', 'f1'].map((storeId) => [storeId, { diskTotalBytes: 1e12, diskFreeBytes: 1e12 }]),
  );
  expect(plan(configOf('a1 b1 c1 d1 e1 f1', 'a1 b1 c1 d1 e1'), nodes, { live })).toEqual(['1: domains']);
});

test('a store needs room for twice the data, including that of other repairs', () => {
  const config = configOf('a1 b1 c1 c2', spread, spread);
  expect(plan(config, { c2: { spareBytes: 200 } })).toEqual(['1,2: space']);
  expect(plan(config, { c2: { spareBytes: 201 } })).toEqual(['1 to c2', '2: space']);
});

test('a store receives two replicas at a time', () => {
  expect(plan(configOf('a1 b1 c1 c2', spread, spread, spread))).toEqual(['1 to c2', '2 to c2']);
});

test('a group without a quorum is left alone', () => {
  const healthOf = () => ({ hasQuorum: false, bytes: 0 });
  expect(plan(configOf('a1 b1 c1 c2', spread), {}, { healthOf })).toEqual(['1: quorum']);
});

test('a group that still holds a placed prefix is repaired within its regions', () => {
  const placed = (stores: string): ClusterConfig => {
    const config = configOf(stores, spread);
    return {
      ...config,
      stores: config.stores.map((store) => ({ ...store, region: store.storeId === 'c2' ? 'us' : 'eu' })),
      shards: [{ owner: 1, epoch: 1, pinned: false, intent: undefined }],
      extensions: { prefixPlacements: [{ prefix: '{eu}/', regions: ['eu'] }] },
    };
  };
  expect(plan(placed('a1 b1 c1 c2 c3'), { c2: { spareBytes: 9_000 } })).toEqual(['1 to c3']);
  expect(plan(placed('a1 b1 c1 c2'))).toEqual(['1: prefix']);
});

test('a draining store receives nothing', () => {
  const config = configOf('a1 b1 c1 c2', spread);
  const stores = config.stores.map((store) => ({ ...store, draining: store.storeId === 'c2' }));
  expect(plan({ ...config, stores })).toEqual(['1: stores']);
});

test('a change that copies to a running store finishes first', () => {
  const change = {
    id: 1,
    add: { raftId: 4, storeId: 'c2', storeIncarnation: 'i' },
    remove: 3,
    cancelling: false,
  };
  expect(plan({ ...configOf('a1 b1 c1 c2 c3'), groups: [{ ...group(1, spread), change }] })).toEqual([]);
});

test('an outage is widespread above one store and a third of those in use', () => {
  const config = configOf('a1 a2 b1 b2 c1 c2 d1', spread, 'a2 b2 c2');
  expect(isWidespreadOutage(config, ['c1', 'c2', 'd1'])).toBe(false);
  expect(isWidespreadOutage(config, ['b1', 'c1', 'c2'])).toBe(true);
  expect(isWidespreadOutage(configOf('a1 c1', 'a1 c1'), ['c1'])).toBe(false);
});

test('a pause of the observer does not count as downtime', () => {
  const downtime = new Downtime();
  for (const nowMs of [1_000, 1_050, 600_000]) downtime.observe(nowMs, ['c1']);
  expect(downtime.byStore.get('c1')).toBe(300);
});

test('stores that share a disk share its free space', () => {
  const store = { node: 'n', spareBytes: 300 };
  expect(plan(configOf('a1 b1 c1 c2 c3', spread, spread), { c2: store, c3: store })).toEqual([
    '1 to c2',
    '2: space',
  ]);
});
