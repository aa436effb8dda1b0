import { preferredLeaders } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { planLayout } from '../../../packages/client/src/admin/scale/layout.ts';
import { wholeStatus } from '../../../packages/store/src/admin/status/status.ts';
import { largeConfig, reportsOf } from './inputs.ts';

const config = largeConfig({ stores: 60, used: 54, groups: 540 });

/** Returns the mean number of times that the work reads the field of each item. */
function readsPerItem<T>(items: readonly T[], field: keyof T, work: () => void): number {
  let reads = 0;
  for (const item of items) {
    let value = item[field];
    Object.defineProperty(item, field, {
      get() {
        reads++;
        return value;
      },
      set(next) {
        value = next;
      },
    });
  }
  work();
  return reads / items.length;
}

test('a status with a lost zone reads each shard and link a few times', () => {
  const reports = reportsOf(config, 'z1');
  const links = [...reports.values()].flatMap(({ vitals }) => vitals.links);
  const build = (): void => expect(wholeStatus({ clusterId: 'c', config, reports }).health).toBe('degraded');
  expect(readsPerItem(config.shards, 'owner', build)).toBeLessThan(10);
  expect(readsPerItem(links, 'storeId', build)).toBeLessThan(10);
});

test('empty stores do not make each preferred leader a search of all groups', () => {
  const { get } = Map.prototype;
  let lookups = 0;
  Map.prototype.get = function (key) {
    lookups++;
    return get.call(this, key);
  };
  let leaders: [number, string][];
  try {
    leaders = [...preferredLeaders(config)].filter(([gid]) => gid > 0);
  } finally {
    Map.prototype.get = get;
  }
  expect(lookups / leaders.length).toBeLessThan(100);
  expect([...Map.groupBy(leaders, ([, store]) => store).values()].map(({ length }) => length)).toEqual(
    Array(54).fill(10),
  );
});

test('planning a balanced cluster does not sort the stores for each group', () => {
  const stores = config.stores.slice(0, 54).map((store) => ({
    ...store,
    isUp: true,
    isWanted: true,
    replicas: 30,
    diskFreeBytes: 1e12,
    diskTotalBytes: 1e12,
  }));
  const groups = config.groups.map(({ gid, replicas }) => {
    const voters = stores.filter((store) => replicas.some(({ storeId }) => storeId === store.storeId));
    return { gid, policy: {}, regions: [], isNew: false, voters };
  });
  const plan = (): void => expect(planLayout(groups, stores)).toEqual([]);
  expect(readsPerItem(stores, 'replicas', plan)).toBeLessThan(groups.length);
});
