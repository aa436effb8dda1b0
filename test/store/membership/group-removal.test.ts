import { Writer } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import { BatchStatus, type ClusterConfig, FrameKind, writeConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const SHARDS = 16;

/** The config after this one, without group 1. */
function without(config: ClusterConfig): ClusterConfig {
  const shards = config.shards.map((shard) => ({ ...shard, owner: 0, epoch: shard.epoch + 1 }));
  return { ...config, number: config.number + 1, groups: [], shards };
}

/** Sends a config to every running store, as if the controller had committed it. */
function broadcastConfig(cluster: ClusterFixture, config: ClusterConfig): void {
  const out = new Writer(4096);
  writeConfig(out, config);
  const body = out.take();
  const [first, ...others] = cluster.stores.filter((store) => store.isRunning) as [
    StoreFixture,
    ...StoreFixture[],
  ];
  for (const store of others) {
    first.links.send(store.id, Lane.consensus, FrameKind.config, body, 'normal');
  }
  others[0]?.links.send(first.id, Lane.consensus, FrameKind.config, body, 'normal');
  cluster.until(() => cluster.stores.every((store) => !store.isRunning || isAt(store, config.number)));
}

function isAt(store: StoreFixture, number: number): boolean {
  return store.node.config.number >= number;
}

function keysOfGroup1(store: StoreFixture): number {
  let count = 0;
  store.state.scan(Uint8Array.of(0, 0, 0, 1), Uint8Array.of(0, 0, 0, 2), () => {
    count++;
    return true;
  });
  return count;
}

function expectRemoved(cluster: ClusterFixture, store: StoreFixture): void {
  cluster.until(() => store.node.host.replica(1) === undefined && keysOfGroup1(store) === 0);
  expect(store.fatal).toEqual([]);
  expect([...store.node.host.unopened()]).toEqual([]);
}

test('a group missing from a newer config is removed on every store, and its writers get responses', () => {
  const cluster = new ClusterFixture().serving();
  const leader = cluster.leader(1);
  const client = cluster.client(leader);
  const kept = client.put(['a', 'b'], SHARDS);
  cluster.until(() => client.batches.has(kept));
  const inFlight = client.put(['c'], SHARDS);
  cluster.run(0.4);
  broadcastConfig(cluster, without(leader.node.config));
  for (const store of cluster.stores) expectRemoved(cluster, store);
  cluster.until(() => client.batches.has(inFlight));
  const late = client.put(['d'], SHARDS);
  cluster.until(() => client.batches.has(late));
  expect(client.batches.get(late)?.status).not.toBe(BatchStatus.results);
  // The controller group keeps running, and the removal survives a restart.
  cluster.leader(0);
  for (const store of cluster.stores) {
    expect(store.events.filter((event) => event.startsWith('group-dismantled'))).toHaveLength(1);
    store.crash();
    store.start();
  }
  cluster.run(2_000);
  for (const store of cluster.stores) expectRemoved(cluster, store);
  cluster.leader(0);
});

test('a store that missed a group removal drops its replica when it receives the config', () => {
  const cluster = new ClusterFixture().serving();
  const away = cluster.stores.find((store) => store !== cluster.leader(1)) as StoreFixture;
  away.crash();
  const config = without(cluster.leader(1).node.config);
  broadcastConfig(cluster, config);
  away.start();
  expect(away.node.host.replica(1)).toBeDefined();
  cluster.until(() => isAt(away, config.number));
  expectRemoved(cluster, away);
});

test('a replica that could not be opened is removed with its group', () => {
  const cluster = new ClusterFixture().serving();
  const faulty = cluster.stores.find((store) => store !== cluster.leader(1)) as StoreFixture;
  const group = faulty.node.host.replica(1)?.group;
  if (group === undefined) throw new Error('no replica');
  faulty.log.corrupt(group);
  faulty.crash();
  faulty.start();
  expect([...faulty.node.host.unopened()]).toHaveLength(1);
  broadcastConfig(cluster, without(cluster.leader(1).node.config));
  expectRemoved(cluster, faulty);
});

test('replica removal completes after a crash at any point', () => {
  for (let at = 0; at < 12; at += at < 2 ? 0.1 : 1) {
    const cluster = new ClusterFixture().serving();
    const victim = cluster.store('s2');
    const config = without(victim.node.config);
    broadcastConfig(cluster, config);
    cluster.run(at);
    victim.crash();
    victim.start();
    cluster.until(() => isAt(victim, config.number));
    expectRemoved(cluster, victim);
  }
});
