import { DISK_RESERVE_BYTES, Prng, planPlacement, quorumDomain, type StoreLocation } from '@flotilla/base';
import { type Db, InvalidArgumentError } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { type ClusterConfig, entryFormats } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { drainTargets, unplannedNotes } from '../../../packages/client/src/admin/scale/drain-targets.ts';
import { idsOf } from '../../../packages/client/src/admin/scale/goal.ts';
import { ambiguityNotes, resolveNames } from '../../../packages/client/src/admin/scale/names.ts';
import { storeRecord } from '../../../packages/controller/src/testing/harness.ts';
import { firstSeed } from '../../support/seeds.ts';
import { Model, SHARD_BYTES, SHARDS, shuffled, spread } from '../../support/store/placement-model.ts';

function machines(nodes: number, perNode: number): Model {
  return new Model(nodes * perNode, (at) => ({ node: `n${1 + (at % nodes)}` }));
}

function registerNodes({ controller, stores }: Model): void {
  for (const { storeId, node } of stores)
    controller.ok({ kind: 'registerStore', ...storeRecord(storeId), node, format: entryFormats.max });
}

function drain(model: Model, drained: readonly string[]): void {
  const { controller } = model;
  for (const { gid, stores } of drainTargets(controller.config, model.status(), drained))
    controller.ok({ kind: 'setReplicas', gid, stores, unavailable: [...model.down] });
  for (const store of drained) controller.ok({ kind: 'drain', store });
}

function drainWhenAccepted(model: Model, drained: readonly string[]): void {
  try {
    drain(model, drained);
  } catch (error) {
    expect(error).toMatchObject({ reason: 'change-open' });
    while (model.controller.groups().some(({ change }) => change !== undefined)) model.settle();
    drain(model, drained);
  }
}

/** Describes each group of any config whose quorum depends on one node. */
function concentrated({ controller, stores }: Model): string[] {
  const configs = Array.from({ length: controller.config.number }, (_, at) =>
    controller.group.configAt(at + 1),
  );
  return configs
    .flatMap((config) => (config === undefined ? [] : [config.controller, ...config.groups]))
    .filter(({ replicas }) => quorumDomain(stores.filter(({ storeId }) => idsOf(replicas).includes(storeId))))
    .map(({ gid, replicas }) => `${gid}: ${idsOf(replicas)}`);
}

test.each(['client', 'controller'])(
  'if the %s knows the nodes, no step of a drain or of scale puts a quorum on one',
  (who) => {
    for (let seed = firstSeed; seed < firstSeed + 45; seed++) {
      const random = new Prng(seed);
      const nodes = 4 + random.below(2);
      const model = machines(nodes, 3);
      if (who === 'controller') registerNodes(model);
      const size = random.chance(0.3) ? 5 : 3;
      for (let gid = 1 + random.below(6); gid > 0; gid--) {
        const candidates = shuffled(random, model.stores).map((store) => ({ ...store, replicas: 0 }));
        model.start({
          kind: 'join',
          groups: { [gid]: idsOf(planPlacement({}, [], candidates, size) ?? []) },
        });
      }
      model.settle();
      // One whole node leaves, and at most one store of each other node.
      const node = resolveNames([`n${1 + random.below(nodes)}`], model.stores);
      const single = idsOf(model.stores.slice(0, nodes)).filter(
        (id) => !node.includes(id) && random.chance(0.5),
      );
      const without = [...node, ...single];
      if (random.chance(0.5)) for (const store of node) model.down.add(store);
      if (seed % 3 === 0) model.scale({ without }, random);
      else for (const stores of seed % 3 === 1 ? [without] : [node, single]) drainWhenAccepted(model, stores);
      for (let step = 0; step < 2 * size; step++) model.settle();
      const left = model.controller
        .groups()
        .flatMap(({ replicas }) => idsOf(replicas).filter((id) => without.includes(id)));
      expect([concentrated(model), left], `seed ${seed}`).toEqual([[], []]);
    }
  },
);

test('scale spreads voters and leaders over all stores of three machines, also after one is replaced', () => {
  const model = machines(4, 3);
  for (const absent of ['n4', 'n2']) {
    const stores = idsOf(model.stores.filter(({ node }) => node !== absent));
    model.down.clear();
    for (const store of resolveNames([absent], model.stores)) model.down.add(store);
    model.scale({ stores });
    const { groups } = model.controller.config;
    const held = [
      groups.flatMap(({ replicas }) => idsOf(replicas)),
      groups.map((group) => model.leaderOf(group)),
    ];
    expect([groups.length, ...held.map((ids) => spread(stores, ids))]).toEqual([9, 0, 0]);
  }
  expect(concentrated(model)).toEqual([]);
});

test('a target is reached without a quorum on one node, whatever the order of its stores', () => {
  const model = machines(3, 2);
  registerNodes(model);
  model.controller.ok({ kind: 'setReplicas', gid: 0, stores: ['s6', 's4', 's5'], unavailable: [] });
  for (let step = 0; step < 3; step++) model.settle();
  expect(idsOf(model.controller.config.controller.replicas)).toEqual(['s4', 's5', 's6']);
  expect(concentrated(model)).toEqual([]);
});

test('the later rounds of a drain avoid the same stores, also after a restart and a retry', () => {
  const model = new Model(5);
  const { controller } = model;
  for (const gid of [1, 2, 3, 4]) model.start({ kind: 'join', groups: { [gid]: ['s1', 's2', 's3'] } });
  const answer = controller.ok({ kind: 'drain', store: 's3', unavailable: ['s4'] }, 'request');
  expect(controller.ok({ kind: 'drain', store: 's3', unavailable: [] }, 'request')).toEqual(answer);
  controller.group.load();
  for (let round = 0; round < 3; round++) model.settle();
  expect(controller.groups().map(({ replicas }) => idsOf(replicas).join())).toEqual(
    Array(5).fill('s1,s2,s5'),
  );
  expect(controller.config.extensions).toBeUndefined();
});

test('a repeated drain updates the stores to avoid', () => {
  const model = new Model(5);
  const { controller } = model;
  for (const gid of [1, 2]) model.start({ kind: 'join', groups: { [gid]: ['s1', 's2', 's3'] } });
  const drainAvoiding = (id: string) =>
    controller.ok({ kind: 'drain', store: 's3', unavailable: [id] }).changed;
  expect(['s4', 's4', 's5'].map(drainAvoiding)).toEqual([true, false, true]);
  expect(controller.groups().map(({ change }) => change?.add.storeId)).toEqual(['s5', 's5', 's4']);
});

test('a drain avoids a full store, and does not share a node for lack of space', () => {
  const model = machines(3, 3);
  const targets = () => drainTargets(model.controller.config, model.status(), ['s3']);
  model.full.add('s6');
  expect(targets()).toMatchObject([{ gid: 0, stores: ['s1', 's2', 's9'] }]);
  model.full.add('s9');
  expect(targets).toThrow(expect.objectContaining({ reason: 'disk-space' }));
});

test('a drain is refused while another replacement prevents it from choosing the store', () => {
  const model = machines(3, 2);
  model.start({ kind: 'replace', gid: 0, from: 's1', to: 's4' });
  expect(() => drain(model, ['s3'])).toThrow(expect.objectContaining({ reason: 'change-open' }));
});

test('stores of one node share their free space, unless their disks differ', () => {
  const model = machines(3, 3);
  for (const gid of [1, 2]) model.start({ kind: 'join', groups: { [gid]: ['s1', 's2', 's3'] } });
  model.settle();
  model.freeBytes = DISK_RESERVE_BYTES + 1.5 * SHARDS * SHARD_BYTES;
  const targets = () => drainTargets(model.controller.config, model.status(), ['s3']);
  const plan = () => model.plan({ without: ['s3'], groups: 2 });
  for (const call of [targets, plan]) expect(call).toThrow(/together with s. on its node/);
  for (const store of ['s7', 's8', 's9']) model.ownDisks.add(store);
  for (const call of [targets, plan]) expect(call).not.toThrow();
});

test('without shared nodes, a drain sets no target for a group that lacks a quorum', () => {
  const model = new Model(7);
  model.start({ kind: 'join', groups: { 1: ['s3', 's4', 's5'] } });
  model.full.add('s6');
  model.down.add('s4').add('s5');
  expect(drainTargets(model.controller.config, model.status(), ['s3'])).toMatchObject([{ gid: 0 }]);
});

test('a drain during a rebuild advises scale, which separates the voters', () => {
  const model = machines(3, 2);
  const { controller } = model;
  controller.ok({
    kind: 'registerStore',
    ...storeRecord('s3'),
    incarnation: 'empty',
    format: entryFormats.max,
  });
  model.down.add('s3');
  const targets = drainTargets(controller.config, model.status(), ['s3']);
  expect(unplannedNotes(controller.config, model.stores, ['s3'], targets)).toEqual([
    expect.stringMatching(/the controller group.*run flotilla scale/),
  ]);
  drain(model, ['s3']);
  model.settle();
  model.scale();
  expect(quorumDomain(model.votersOf(controller.config.controller))).toBeUndefined();
});

test('a new group uses a store with read replicas rather than one node twice', () => {
  const stores = machines(3, 2).stores.map((store) => ({
    ...store,
    replicas: 0,
    hasReadReplicas: store.node === 'n3',
  }));
  expect(idsOf(planPlacement({}, [], stores, 3) ?? [])).toEqual(['s1', 's2', 's3']);
});

test('a name that is a store and a node means the store', () => {
  const stores: StoreLocation[] = ['a', 'a-2'].map((storeId) => ({ storeId, zone: '', node: 'a' }));
  expect([resolveNames(['a'], stores), resolveNames(['node:a'], stores)]).toEqual([['a'], ['a', 'a-2']]);
  expect(ambiguityNotes(['a'], stores)).toEqual([expect.stringContaining('write node:a')]);
  expect(ambiguityNotes(['a', 'a-2'], stores)).toEqual([]);
  for (const name of ['node:a-2', 'node:', 'b'])
    expect(() => resolveNames([name], stores)).toThrow('no store or node');
});

/** Waits for the open changes, and returns the nodes of each group's voters. */
async function settledNodes(cluster: TestCluster, { admin }: Db): Promise<Set<string>> {
  const isChanging = ({ controller, groups }: ClusterConfig) =>
    [controller, ...groups].some(({ change }) => change);
  while (isChanging(await admin.config())) await cluster.advance(100);
  const { groups, stores } = await admin.status();
  const nodeOf = (id: string) => stores.find(({ storeId }) => storeId === id)?.node;
  return new Set(groups.map(({ replicas }) => idsOf(replicas).map(nodeOf).sort().join()));
}

test.each(['scale', 'drain'])(
  '%s replaces a lost node by name, after a rolling restart of the others',
  async (how) => {
    using cluster = testCluster({ stores: 8, nodes: 4, groups: 1, shards: 6 });
    const db = cluster.client();
    await cluster.run(async () => {
      await cluster.advance(1_500);
      for (const store of ['s3', 's7']) cluster.kill(store);
      for (const store of ['s1', 's2']) {
        cluster.kill(store);
        cluster.restart(store);
        await cluster.advance(2_000);
      }
      await (how === 'scale' ? db.admin.scale({ without: ['n3'] }) : db.admin.drain('n3'));
      expect(await settledNodes(cluster, db)).toEqual(new Set(['n1,n2,n4']));
      for (const call of [() => db.admin.drain('n4'), () => db.admin.scale({ without: ['node:n4'] })])
        await expect(call()).rejects.toMatchObject({ reason: 'too-few-nodes' });
    });
  },
);

test('the plan of a drain changes nothing, and undrain cancels its copies', async () => {
  using cluster = testCluster({ stores: 8, nodes: 4, groups: 1, shards: 4 });
  const db = cluster.client();
  const { admin } = db;
  await cluster.run(async () => {
    await cluster.advance(1_000);
    const { number } = await admin.config();
    expect((await admin.drain('n3', { plan: true })).message).toBe(
      'the controller group goes from s3 to s4\ngroup 1 goes from s3 to s8',
    );
    for (const options of [{ plan: 'true' }, { paln: true }, { dryRun: true }, true, 's5', ['s5'], null])
      await expect(admin.drain('s3', options as never)).rejects.toBeInstanceOf(InvalidArgumentError);
    await expect(admin.drain('x', { together: ['x'] })).rejects.toThrow('no store or node x:');
    expect((await admin.config()).number).toBe(number);
    await admin.drain('n3');
    for (const store of ['s4', 's8']) cluster.kill(store);
    await expect(admin.cancelReplace(1)).rejects.toMatchObject({ reason: 'store-draining' });
    await admin.undrain('n3');
    const { stores, extensions } = await admin.config();
    expect([stores.filter(({ draining }) => draining), extensions?.replicaTargets]).toEqual([[], undefined]);
    expect(await settledNodes(cluster, db)).toContain('n1,n2,n3');
  });
});
