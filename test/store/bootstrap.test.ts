import { Writer } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import { diffConfig, FrameKind, writeConfig, writeConfigDelta } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

function isBootstrapped(bench: Bench): boolean {
  return bench.stores.every((store) => store.isRunning && store.node.config.number > 0);
}

function hasController(store: BenchStore): boolean {
  return store.isRunning && store.node.host.replica(0) !== undefined;
}

/** Returns how long s1 takes to bootstrap alone, given which of its seeds (s2, s3) are running. */
function bootstrapMsWith(running: readonly string[]): number {
  const bench = new Bench();
  const bootstrapStore = bench.store('s1');
  bootstrapStore.bootstrap = ['s1'];
  for (const id of ['s1', ...running]) bench.store(id).start();
  return bench.until(() => bootstrapStore.clusterId !== undefined);
}

describe('bootstrap', () => {
  test('forms one cluster from empty stores, each with a controller replica', () => {
    const bench = new Bench().bootstrap();
    const ids = new Set(bench.stores.map((store) => store.clusterId));
    expect(ids.size).toBe(1);
    bench.until(() => bench.stores.every(hasController));
    bench.until(() => bench.stores.every((store) => store.node.readiness().ready));
  });

  test('immediately notifies stores that joined before the first controller replica existed', () => {
    const bench = new Bench();
    bench.store('s1').diskMs = 120;
    for (const store of bench.stores) {
      store.bootstrap = ['s1', 's2', 's3'];
      store.start();
    }
    bench.until(() => hasController(bench.store('s1')));
    expect(bench.until(() => bench.stores.every(hasController))).toBeLessThan(200);
  });

  test('waits for all listed stores', () => {
    const bench = new Bench();
    const ids = ['s1', 's2', 's3'];
    for (const store of bench.stores) store.bootstrap = ids;
    bench.store('s1').start();
    bench.store('s3').start();
    bench.run(20_000);
    expect(bench.store('s1').clusterId).toBeUndefined();
    expect(bench.store('s1').node.readiness().reasons).toContain('this store belongs to no cluster yet');
    bench.store('s2').start();
    bench.until(() => isBootstrapped(bench));
  });

  test('completes after any store crashes and restarts at any point', () => {
    const baseline = new Bench();
    baseline.bootstrap();
    const took = baseline.time.monoMs();
    for (const victim of ['s1', 's2', 's3']) {
      for (let at = 1; at < took + 60; at += 7) {
        const bench = new Bench();
        for (const store of bench.stores) {
          store.bootstrap = ['s1', 's2', 's3'];
          store.start();
        }
        bench.run(at);
        bench.store(victim).crash();
        bench.run(150);
        bench.store(victim).start();
        bench.until(() => isBootstrapped(bench) && bench.stores.every(hasController));
        expect(new Set(bench.stores.map((store) => store.clusterId)).size).toBe(1);
      }
    }
  });

  test('resumes when the first store crashes between saving the cluster ID and creating its replica', () => {
    const bench = new Bench();
    const bootstrapStore = bench.store('s1');
    let wasHeld = false;
    bootstrapStore.holdClusterId = () => {
      wasHeld = true;
    };
    for (const store of bench.stores) {
      store.bootstrap = ['s1', 's2', 's3'];
      store.start();
    }
    bench.until(() => wasHeld);
    bootstrapStore.crash();
    bootstrapStore.holdClusterId = undefined;
    bootstrapStore.start();
    bench.until(() => bench.stores.every((store) => store.clusterId === bootstrapStore.clusterId));
    expect(bench.stores.some(hasController)).toBe(false);
    bench.until(() => isBootstrapped(bench) && bench.stores.every(hasController));
  });

  test('reaches a member that joined and crashed before it was notified', () => {
    const bench = new Bench();
    const late = bench.store('s3');
    let wasHeld = false;
    late.holdClusterId = () => {
      wasHeld = true;
    };
    for (const store of bench.stores) {
      store.bootstrap = ['s1', 's2', 's3'];
      store.start();
    }
    bench.until(() => wasHeld);
    late.crash();
    late.holdClusterId = undefined;
    bench.run(5_000);
    late.start();
    bench.until(() => isBootstrapped(bench) && hasController(late));
  });

  test('is not repeated: a wiped bootstrap store rejoins with a new incarnation and Raft ID', () => {
    const bench = new Bench().bootstrap();
    const bootstrapStore = bench.store('s1');
    const { clusterId } = bootstrapStore;
    bootstrapStore.wipe();
    bootstrapStore.start();
    bench.until(() => bootstrapStore.clusterId !== undefined);
    expect(bootstrapStore.clusterId).toBe(clusterId);
    for (let life = 0; life < 3; life++) {
      bench.run(8_000);
      expect(bootstrapStore.node.host.replica(0)?.raftId).toBe(4);
      bootstrapStore.crash();
      bootstrapStore.start();
    }
    bench.until(() => bootstrapStore.node.config.number > 0);
    expect(bench.store('s2').node.host.replica(0)?.raft.leaderId).not.toBe(0);
  });

  test('by a single store is not repeated when it restarts empty and the cluster responds slowly', () => {
    const bench = new Bench({ count: 2 });
    const bootstrapStore = bench.store('s1');
    bootstrapStore.bootstrap = ['s1'];
    for (const store of bench.stores) store.start();
    bench.until(() => isBootstrapped(bench));
    bootstrapStore.wipe();
    bench.delayMs = () => 200;
    bootstrapStore.start();
    bench.until(() => bootstrapStore.clusterId !== undefined);
    expect(bootstrapStore.clusterId).toBe(bench.store('s2').clusterId);
  });

  test('waits three seconds for an unreachable seed, but not for uninitialized seeds', () => {
    expect(bootstrapMsWith(['s2', 's3'])).toBeLessThan(200);
    expect(Math.floor(bootstrapMsWith(['s2']) / 100)).toBe(30);
  });

  test('an empty store without a bootstrap list joins its peers; a store of another cluster is refused', () => {
    const bench = new Bench({ count: 5 });
    const other = bench.store('s5');
    other.clusterId = 'another';
    const members = bench.stores.slice(0, 4);
    for (const store of members) {
      if (store.id !== 's4') store.bootstrap = ['s1', 's2', 's3'];
      store.start();
    }
    const joiner = bench.store('s4');
    bench.until(() => members.every((store) => store.node.config.number > 0));
    other.start();
    expect(joiner.clusterId).toBe(bench.store('s1').clusterId);
    bench.until(() => joiner.node.config.stores.some((store) => store.storeId === 's4'));
    bench.run(5_000);
    expect([...other.node.host.connectedPeers()]).toEqual([]);
    expect(other.node.config.number).toBe(0);
    expect(joiner.node.host.replica(0)).toBeUndefined();
  });
});

describe('the config', () => {
  test('reaches every store, survives a restart, and is fetched by a store that was down', () => {
    const bench = new Bench().serving();
    const away = bench.store('s3');
    away.crash();
    const client = bench.client();
    const { number } = bench.store('s1').node.config;
    const reply = client.admin('leave', { requestId: 'l', gids: [1] });
    bench.until(() => reply.value !== undefined);
    away.start();
    expect(away.node.config.number).toBeGreaterThan(0);
    expect(away.node.config.number).toBeLessThanOrEqual(number);
    const newest = bench.store('s1').node.config.number;
    bench.until(() => away.node.config.number >= newest);
  });

  test.each(['config', 'configDelta'] as const)(
    'is not accepted as a %s from a store that is not known to belong to this cluster',
    (kind) => {
      const bench = new Bench({ count: 4 });
      const [own, nonMember] = [bench.store('s1'), bench.store('s4')];
      // Its peer links keep reporting no cluster ID.
      nonMember.holdClusterId = () => {};
      own.bootstrap = ['s1'];
      for (const store of bench.stores) store.start();
      bench.until(() => own.node.config.stores.length === 3 && nonMember.links.isUp('s1'));
      const { config } = own.node;
      const foreign = { ...config, number: config.number + 1 };
      const out = new Writer();
      if (kind === 'config') writeConfig(out, foreign);
      else writeConfigDelta(out, diffConfig(config, foreign));
      expect(nonMember.links.send('s1', Lane.consensus, FrameKind[kind], out.take(), 'normal')).toBe(true);
      bench.run(10);
      expect(own.node.config.number).toBe(config.number);
    },
  );

  test('assigns every shard once despite leader changes in the target group', () => {
    const bench = new Bench({ shardCount: 64 }).bootstrap();
    const client = bench.client();
    const reply = client.admin('join', { requestId: 'j', groups: [{ gid: 1, stores: ['s1', 's2', 's3'] }] });
    bench.until(() => reply.value?.ok === true);
    const first = bench.leader(1);
    first.crash();
    const second = bench.leader(1);
    first.start();
    bench.run(60);
    second.crash();
    bench.leader(1);
    second.start();
    bench.until(() =>
      bench.stores.every((store) => store.node.config.shards.every(({ owner }) => owner === 1)),
    );
    for (const store of bench.stores) {
      for (const shard of store.node.config.shards)
        expect(shard).toMatchObject({ epoch: 1, intent: undefined });
    }
  });
});
