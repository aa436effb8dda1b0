import { noFailpoints } from '@flotilla/ports';
import { type ClusterConfig, newGroupRecord, preferredLeaders } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { Replica } from '../replica/replica.ts';
import { LeaderPlacement, type PlacementFacts } from './placement.ts';

/** Each string lists the stores of one data group. The controller group is on the first three stores. */
function configOf(groups: readonly string[], hostOf: (id: string) => string = (id) => id): ClusterConfig {
  const replicasOf = (ids: string) =>
    [...ids].map((id, at) => ({ raftId: at + 1, storeId: id, storeIncarnation: 'i' }));
  const ids = [...new Set(groups.join(''))].sort();
  return {
    number: 1,
    controller: newGroupRecord(0, 0, replicasOf(ids.slice(0, 3).join(''))),
    groups: groups.map((on, at) => newGroupRecord(at + 1, 1, replicasOf(on))),
    stores: ids.map((storeId) => ({
      storeId,
      incarnation: 'i',
      address: `${hostOf(storeId)}:7400`,
      addressVersion: 1,
      zone: '',
      draining: false,
    })),
  } as unknown as ClusterConfig;
}

test('preferred leader counts differ by at most one between stores', () => {
  const leaders = [...preferredLeaders(configOf(['abc', 'abc', 'abc', 'abc'])).values()];
  expect(['a', 'b', 'c'].map((id) => leaders.filter((each) => each === id).length).sort()).toEqual([1, 2, 2]);
});

test('earlier groups give way to one whose stores all lead already', () => {
  const leaders = preferredLeaders(configOf(['abd', 'bcd', 'acd', 'abc']));
  expect([1, 2, 3, 4].map((gid) => leaders.get(gid)).sort()).toEqual(['a', 'b', 'c', 'd']);
});

test('a draining store is never a preferred leader', () => {
  const config = configOf(['abc', 'abc', 'abc']);
  const stores = config.stores.map((store) => ({ ...store, draining: store.storeId === 'a' }));
  expect([...preferredLeaders({ ...config, stores }).values()].sort()).toEqual(['b', 'b', 'c', 'c']);
});

test('balancing starts after ten minutes, moves one leadership every 30 s, and skips single-machine clusters', () => {
  const given: string[] = [];
  const seen = { changedAt: 0 };
  const replicas = [0, 1, 2].map((gid) => ({ isServing: true, seen, group: { gid } }) as unknown as Replica);
  let now = 0;
  const run = (config: ClusterConfig, untilMs: number): void => {
    now = 0;
    const placement = new LeaderPlacement({
      registry: { all: () => replicas },
      disks: { isFull: false },
      now: () => now,
      failpoints: noFailpoints,
    } as unknown as ConstructorParameters<typeof LeaderPlacement>[0]);
    placement.transferTo = (_, to) => given.push(to) > 0;
    const facts: PlacementFacts = {
      storeId: 'a',
      config,
      draining: new Set(),
      leaving: new Map(),
      skewed: new Set(),
      isClockTrusted: true,
    };
    for (; now < untilMs; now += 1_000) placement.reconcile(facts);
  };
  run(
    configOf(['abc', 'abc'], () => '127.0.0.1'),
    1_000_000,
  );
  expect(given).toEqual([]);
  run(configOf(['abc', 'abc']), 600_000);
  expect(given).toEqual([]);
  run(configOf(['abc', 'abc']), 660_000);
  expect(given.sort()).toEqual(['b', 'c']);
});
