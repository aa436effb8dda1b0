import { Writer } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import { BatchStatus, type ClusterConfig, FrameKind, writeConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

const SHARDS = 16;

/** The config after this one, without group 1. */
function without(config: ClusterConfig): ClusterConfig {
  const shards = config.shards.map((shard) => ({ ...shard, owner: 0 }));
  return { ...config, number: config.number + 1, groups: [], shards };
}

/** Sends a config to every running store, as if the controller had committed it. */
function broadcastConfig(bench: Bench, config: ClusterConfig): void {
  const out = new Writer(4096);
  writeConfig(out, config);
  const body = out.take();
  const [first, ...others] = bench.stores.filter((store) => store.isRunning) as [BenchStore, ...BenchStore[]];
  for (const store of others) {
    first.links.send(store.id, Lane.consensus, FrameKind.config, body, 'normal');
  }
  others[0]?.links.send(first.id, Lane.consensus, FrameKind.config, body, 'normal');
  bench.until(() => bench.stores.every((store) => !store.isRunning || isAt(store, config.number)));
}

function isAt(store: BenchStore, number: number): boolean {
  return store.node.config.number >= number;
}

function keysOfGroup1(store: BenchStore): number {
  let count = 0;
  store.state.scan(Uint8Array.of(0, 0, 0, 1), Uint8Array.of(0, 0, 0, 2), () => {
    count++;
    return true;
  });
  return count;
}

function expectRemoved(bench: Bench, store: BenchStore): void {
  bench.until(() => store.node.host.replica(1) === undefined && keysOfGroup1(store) === 0);
  expect(store.fatal).toEqual([]);
  expect([...store.node.host.unopened()]).toEqual([]);
}

test('a group missing from a newer config is removed on every store, and its writers get responses', () => {
  const bench = new Bench().serving();
  const leader = bench.leader(1);
  const client = bench.client(leader);
  const kept = client.put(['a', 'b'], SHARDS);
  bench.until(() => client.batches.has(kept));
  const inFlight = client.put(['c'], SHARDS);
  bench.run(0.4);
  broadcastConfig(bench, without(leader.node.config));
  for (const store of bench.stores) expectRemoved(bench, store);
  bench.until(() => client.batches.has(inFlight));
  const late = client.put(['d'], SHARDS);
  bench.until(() => client.batches.has(late));
  expect(client.batches.get(late)?.status).not.toBe(BatchStatus.results);
  // The controller group keeps running, and the removal survives a restart.
  bench.leader(0);
  for (const store of bench.stores) {
    expect(store.events.filter((event) => event.startsWith('group-dismantled'))).toHaveLength(1);
    store.crash();
    store.start();
  }
  bench.run(2_000);
  for (const store of bench.stores) expectRemoved(bench, store);
  bench.leader(0);
});

test('a store that missed a group removal drops its replica when it receives the config', () => {
  const bench = new Bench().serving();
  const away = bench.stores.find((store) => store !== bench.leader(1)) as BenchStore;
  away.crash();
  const config = without(bench.leader(1).node.config);
  broadcastConfig(bench, config);
  away.start();
  expect(away.node.host.replica(1)).toBeDefined();
  bench.until(() => isAt(away, config.number));
  expectRemoved(bench, away);
});

test('a replica that could not be opened is removed with its group', () => {
  const bench = new Bench().serving();
  const faulty = bench.stores.find((store) => store !== bench.leader(1)) as BenchStore;
  const group = faulty.node.host.replica(1)?.group;
  if (group === undefined) throw new Error('no replica');
  faulty.log.corrupt(group);
  faulty.crash();
  faulty.start();
  expect([...faulty.node.host.unopened()]).toHaveLength(1);
  broadcastConfig(bench, without(bench.leader(1).node.config));
  expectRemoved(bench, faulty);
});

test('replica removal completes after a crash at any point', () => {
  for (let at = 0; at < 12; at += at < 2 ? 0.1 : 1) {
    const bench = new Bench().serving();
    const victim = bench.store('s2');
    const config = without(victim.node.config);
    broadcastConfig(bench, config);
    bench.run(at);
    victim.crash();
    victim.start();
    bench.until(() => isAt(victim, config.number));
    expectRemoved(bench, victim);
  }
});
