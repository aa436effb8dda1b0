import { Prng, quorumDomain, type StoreLocation } from '@flotilla/base';
import { openBackup } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { idsOf } from '../../../packages/client/src/admin/scale/goal.ts';
import { seedsOf } from '../../support/seeds.ts';
import { Model, shuffled, spread } from '../../support/store/placement-model.ts';
import { Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

const FEWEST = { fewestGroups: true };

type Locate = (at: number) => Partial<StoreLocation>;

const inZones =
  (zones: string): Locate =>
  (at) => ({ zone: zones[at] as string });

function replicaCounts({ stores, controller }: Model): number[] {
  const held = controller.config.groups.flatMap(({ replicas }) => idsOf(replicas));
  return stores.map(({ storeId }) => held.filter((id) => id === storeId).length);
}

test.each([
  [3, [3, 1], [4, 4], [5, 5], [6, 2], [7, 7], [9, 3], [12, 4]],
  [5, [5, 1], [6, 6], [10, 2]],
])('groups of %i voters number N / gcd(N, R)', (voters, ...cases) => {
  for (const [stores, groups] of cases as [number, number][]) {
    const model = new Model(stores);
    model.start({ kind: 'join', groups: { 1: idsOf(model.stores).slice(0, voters) } });
    model.scale(FEWEST);
    expect(replicaCounts(model)).toEqual(Array(stores).fill((groups * voters) / stores));
    expect(model.controller.config.groups).toHaveLength(groups);
  }
});

test.each([
  ['aabbcc', 2, [1, 1, 1, 1, 1, 1]],
  ['bcdeaa', 2, [1, 1, 1, 1, 1, 1]],
  ['abca', 2, [1, 2, 2, 1]],
  ['abcab', 2, [1, 1, 2, 1, 1]],
  ['abcaaa', 4, [1, 4, 4, 1, 1, 1]],
  ['abcabca', 6, [2, 3, 3, 2, 3, 3, 2]],
])('stores in the zones %s get %i groups, and share the load of their zone', (zones, groups, counts) => {
  const model = new Model(zones.length, inZones(zones));
  model.scale(FEWEST);
  expect([model.controller.config.groups.length, replicaCounts(model)]).toEqual([groups, counts]);
});

test('three machines with four processes each get four groups, none of which depends on one machine', () => {
  const model = new Model(12, (at) => ({ node: `n${Math.floor(at / 4)}` }));
  model.scale(FEWEST);
  const { groups } = model.controller.config;
  expect(groups.map((group) => quorumDomain(model.votersOf(group)))).toEqual(Array(4).fill(undefined));
  expect(replicaCounts(model)).toEqual(Array(12).fill(1));
});

test('on random topologies, an interrupted run ends, uses every store, and keeps to its first plan', () => {
  for (const seed of seedsOf('fewest-groups')) {
    const random = new Prng(seed);
    const [zones, perNode] = [random.below(5), 1 + random.below(2)];
    const model = new Model(5 + random.below(8), (at) => {
      const node = Math.floor(at / perNode);
      return zones === 0 ? {} : { zone: `z${node % zones}`, node: `n${node}` };
    });
    const pick = (count: number): string[] => shuffled(random, idsOf(model.stores)).slice(0, count);
    const sizes = [[1], [3], [3], [5], [3, 5]][random.below(5)] as number[];
    for (let gid = 1 + random.below(14); gid > 0; gid--)
      model.start({ kind: 'join', groups: { [gid]: pick(sizes[random.below(sizes.length)] as number) } });
    model.settle();
    for (const count of [12, 5 + random.below(2), 9]) {
      const target = { ...FEWEST, stores: pick(count) };
      const planned = model.plan(target).plan.groups;
      model.scale(target, random);
      const { groups } = model.controller.config;
      const held = groups.flatMap(({ replicas }) => idsOf(replicas));
      const idle = target.stores.filter((store) => !held.includes(store));
      expect([...model.plan(target).plan.steps, ...idle], `seed ${seed}`).toEqual([]);
      // If the groups differ in size, each join or leave can change which count is best. New groups have at least three voters.
      if (sizes.length > 1 || sizes[0] === 1) continue;
      expect(groups, `seed ${seed}`).toHaveLength(planned);
      if (zones === 0) expect(spread(target.stores, held), `seed ${seed}`).toBe(0);
    }
  }
});

test('stores that the placement policy excludes add no groups', () => {
  const sites = new Sites();
  const regions = { eu: ['s1', 's2', 's3'], us: ['s4', 's5'] };
  const { admin } = sites.add({ stores: 5, groups: 1, shards: 16, regions }).db;
  return sites.run(async () => {
    await admin.setPlacement('default', { regions: ['eu'] });
    await admin.scale(FEWEST);
    const { groups } = await admin.config();
    expect(groups.map(({ replicas }) => idsOf(replicas).sort())).toEqual([regions.eu]);
  });
});

test('the groups of a placed prefix stay, with one other group', () => {
  const sites = new Sites();
  const regions = { eu: ['s1', 's2', 's3'], us: ['s4', 's5', 's6'] };
  const { admin } = sites.add({ stores: 6, groups: 1, shards: 16, regions }).db;
  return sites.run(async () => {
    await admin.scale();
    await admin.setPlacement(7, { regions: ['us'] });
    await admin.join({ 7: regions.us });
    await admin.placePrefix('{us}', ['us']);
    expect(await admin.scale(FEWEST)).toMatchObject({ groups: 2 });
    const { groups } = await admin.config();
    expect(groups.map(({ replicas }) => idsOf(replicas).sort())).toEqual([regions.eu, regions.us]);
    expect(await admin.where('{us}a')).toMatchObject({ gid: 7 });
  });
});

test.each([
  ['hash', 3, 1],
  ['hash', 1, 3],
  ['range', 3, 1],
  ['range', 1, 3],
] as const)('in the %s layout, a standby and a restore of %i groups can have %i', (layout, before, after) => {
  const sites = new Sites();
  const add = () => sites.add({ stores: 3, groups: 1, layout });
  const [primary, standby, restored] = [add(), add(), add()];
  return sites.run(async () => {
    await primary.db.admin.scale({ fewestGroups: before === 1 });
    for (const { db } of [standby, restored]) await db.admin.scale({ fewestGroups: after === 1 });
    const values = Object.fromEntries([...'abcdefgh'].map((key) => [key, `value of ${key}`]));
    if (layout === 'range') for (const key of 'cf') await primary.db.admin.splitAt(key);
    primary.archive();
    standby.follow(primary);
    await standby.reach(await primary.pointAfter(values));
    await primary.db.transaction(async (tx) => {
      for (const key of Object.keys(values)) tx.append(key, '!');
    });
    await standby.reach(await primary.pointAfter({ z: 'later' }));
    await standby.promote(primary, { acceptLoss: true });
    const { id } = await primary.db.admin.backup({ to: primary.store });
    await restored.db.admin.restore({ from: await openBackup(primary.store, id) });
    const expected = await primary.values();
    expect(expected).toMatchObject({ a: 'value of a!', z: 'later' });
    for (const site of [standby, restored]) {
      expect(await site.values()).toEqual(expected);
      // The choice belongs to the cluster, not to its data.
      expect(await site.db.admin.scale()).toMatchObject({ groups: after });
    }
  });
});
