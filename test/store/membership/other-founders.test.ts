import { recoveredClusterId } from '@flotilla/wire';
import { expect, onTestFinished, test, vi } from 'vitest';
import { AdminRouter } from '../../../packages/store/src/admin/router.ts';
import { otherFounders } from '../../../packages/store/src/bootstrap/other-founders.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const ALL = ['s1', 's2', 's3'];

function start(store: StoreFixture, bootstrap: readonly string[] | undefined): void {
  store.bootstrap = bootstrap;
  store.start();
}

function isReady(store: StoreFixture): boolean {
  return store.node.readiness().ready;
}

/** Returns a cluster in which only s1 runs, as a cluster of its own. */
function triedAlone(count = 3): ClusterFixture {
  const cluster = new ClusterFixture({ count });
  start(cluster.store('s1'), ['s1']);
  cluster.until(() => isReady(cluster.store('s1')));
  return cluster;
}

test.each([
  ['the same founders', 'c', 's1,s2,s3', 's1,s2,s3', true],
  ['founders that have left', 'c', 's1,s2,s3', 's4,s5,s6', true],
  ['more founders', 'c', 's1,s2,s3,s4', 's1,s2,s3,s4', true],
  ['one founder, and the others added', 'c', 's1', 's1,s2,s3', true],
  ['one founder after a recovery', recoveredClusterId('c', 1), 's1', 's1', true],
  ['one founder', 'c', 's1', 's1', false],
  ['another cluster with one of the IDs', 'c', 's3,s4,s5', 's3,s4,s5', false],
])('--bootstrap s1,s2,s3 and %s', (_, clusterId, founders, members, matches) => {
  const stores = { founders: founders.split(','), members: members.split(',') };
  expect(otherFounders(ALL, clusterId, stores) === undefined).toBe(matches);
});

test('empty stores do not join one that was tried alone, and bootstrap with it once it is empty', () => {
  const cluster = triedAlone(4);
  const [tried, ...others] = cluster.stores as [StoreFixture, ...StoreFixture[]];
  for (const store of others) start(store, ALL);
  cluster.run(6_000);
  const why = expect.stringContaining('bootstrapped by s1, but --bootstrap also names s2 and s3');
  for (const store of others) {
    expect(store.metadata.clusterId).toBeUndefined();
    expect(store.node.readiness().reasons).toContainEqual(why);
    expect(cluster.lines('bootstrap-blocked', [store])).toContainEqual({ why });
  }
  tried.wipe();
  start(tried, ALL);
  cluster.until(() => cluster.stores.every(isReady));
  expect(tried.node.config.controller.founders.map(({ storeId }) => storeId)).toEqual(ALL);
});

test('a store takes no part in a bootstrap that omits one of its list', () => {
  const cluster = new ClusterFixture();
  const [s1, s2, s3] = cluster.stores as [StoreFixture, StoreFixture, StoreFixture];
  start(s1, ['s1', 's2']);
  start(s2, ALL);
  start(s3, ALL);
  cluster.run(3_000);
  expect([s2.metadata.clusterId, s3.metadata.clusterId]).toEqual([undefined, undefined]);
  expect(s2.node.readiness().reasons).toContainEqual(expect.stringContaining('also names s3'));
  s2.crash();
  start(s2, undefined);
  cluster.until(() => isReady(s1) && isReady(s2));
});

test('a wiped store rejoins a cluster that has grown to its list', () => {
  const cluster = triedAlone();
  for (const id of ['s2', 's3']) start(cluster.store(id), undefined);
  cluster.until(() => cluster.stores.every(isReady));
  cluster.store('s2').wipe();
  start(cluster.store('s2'), ALL);
  cluster.until(() => cluster.stores.every(isReady));
  expect(cluster.store('s2').metadata.clusterId).toBe(cluster.store('s1').metadata.clusterId);
});

test('wiped stores rejoin a cluster whose controller has no quorum', () => {
  const cluster = new ClusterFixture().bootstrap();
  const { clusterId } = cluster.store('s3').metadata;
  for (const id of ['s1', 's2']) cluster.store(id).wipe();
  for (const id of ['s1', 's2']) cluster.store(id).start();
  cluster.until(() => cluster.stores.every((store) => store.node.config.number > 0));
  expect(cluster.stores.map(({ metadata }) => metadata.clusterId)).toEqual(ALL.map(() => clusterId));
});

test('a wiped store rejoins peers of version 0.8.0, which do not tell their founders', () => {
  const { serveInternal } = AdminRouter.prototype;
  const spy = vi.spyOn(AdminRouter.prototype, 'serveInternal');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: AdminRouter, name, handler) {
    if (name !== 'founders') serveInternal.call(this, name, handler);
  });
  const cluster = new ClusterFixture().bootstrap();
  cluster.store('s2').wipe();
  cluster.store('s2').start();
  cluster.until(() => cluster.store('s2').node.config.number > 0);
  expect(cluster.store('s2').metadata.clusterId).toBe(cluster.store('s1').metadata.clusterId);
});
