import { NODE_BYTES_MAX } from '@flotilla/wire/internal/node-name';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { expectMembers } from '../../support/store/membership.ts';
import type { StoreFixture } from '../../support/store/store.ts';

function start(nodes: readonly string[]): ClusterFixture {
  const cluster = new ClusterFixture({ count: nodes.length, shardCount: 4 });
  for (const [at, store] of cluster.stores.entries()) store.nodeName = nodes[at];
  cluster.bootstrap().join([1, 's1', 's2', 's3']);
  cluster.run(2_000);
  return cluster;
}

function restart(cluster: ClusterFixture, store: StoreFixture): void {
  store.crash();
  store.start();
  cluster.run(2_000);
}

function registered(cluster: ClusterFixture): (string | undefined)[] {
  return cluster.store('s1').node.config.stores.map(({ node }) => node);
}

test('drains respect nodes, which the config records', async () => {
  const nodes = ['a', 'b', 'c', 'a', 'c'];
  const cluster = start(nodes);
  expect(registered(cluster)).toEqual(nodes);
  await cluster.drive(async () => void (await (await cluster.connect()).admin.drain('s3')));
  for (const gid of [0, 1]) expectMembers(cluster, 's1 s2 s5', gid);
  await cluster.drive(async () => {
    const { admin } = await cluster.connect();
    const { configNumber } = await admin.drain('s1');
    expect((await admin.config(configNumber)).extensions?.replicaTargets).toBeUndefined();
  });
  expectMembers(cluster, 's2 s5 s4');
});

test('the config follows a store to another node, and keeps it through a restart of the cluster', () => {
  const cluster = start(['a', 'b', 'c']);
  const store = cluster.store('s3');
  const longest = 'n'.repeat(NODE_BYTES_MAX);
  for (const [name, expected] of [[], [longest, longest], [`${longest}n`], ['d', 'd']]) {
    store.nodeName = name;
    restart(cluster, store);
    expect(registered(cluster)).toEqual(['a', 'b', expected]);
  }
  const { number } = store.node.config;
  for (const each of cluster.stores) each.crash();
  for (const each of cluster.stores.slice(0, 2)) each.start();
  cluster.run(5_000);
  expect(cluster.admin('status', { after: '' }).stores[2]).toMatchObject({ up: false, node: 'd' });
  expect(cluster.store('s1').node.config.number).toBe(number);
});
