import { must } from '@flotilla/base';
import { storedReplicas } from '@flotilla/host';
import { MemoryLogStore } from '@flotilla/storage';
import { MoveStep } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { expectMembers, sendAdmin } from '../../support/store/membership.ts';
import { afterStep } from '../../support/store/moves.ts';
import { dump, plan, stopAll } from '../../support/store/recovery.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const RECORDS = Array.from({ length: 40 }, (_, at) => [`key ${at}`, `value ${at}`] as const);
const YEAR_MS = 365 * 86_400_000;

function filled(stores: string, count = 3): ClusterFixture {
  const cluster = ClusterFixture.start({ count, shardCount: 4 });
  cluster.join([1, ...stores.split(' ')]);
  cluster.settled();
  cluster.fill(RECORDS);
  for (const { state } of cluster.stores) state.commit(() => {});
  cluster.run(5_000);
  return cluster;
}

function expectRecords(cluster: ClusterFixture): void {
  expect(RECORDS.map(([key]) => [key, cluster.get(key)])).toEqual(RECORDS);
}

function generationsOn({ state }: StoreFixture): number[] {
  return Array.from(storedReplicas(state, 1), ({ generation }) => generation);
}

function quarantine({ node: { host } }: StoreFixture): void {
  host.quarantine(must(host.replica(1), 'a replica'), 'a read failed');
}

describe('the state of a quarantined replica', () => {
  /** The other replicas fail after they have been verified, and before they have sent anything. */
  function interruptedRebuild(): ClusterFixture {
    const cluster = filled('s1 s2 s3');
    cluster.lead(1, 's1');
    quarantine(cluster.store('s3'));
    cluster.until(() => cluster.lines('replica-replaced').length > 0);
    for (const id of ['s1', 's2']) cluster.store(id).crash();
    cluster.run(5_000);
    return cluster;
  }

  test('can be exported if the others are lost during its rebuild, also after a restart and a clock jump', () => {
    const cluster = interruptedRebuild();
    const store = cluster.store('s3');
    store.crash();
    store.wallOffsetMs = YEAR_MS;
    store.start();
    cluster.run(5_000);
    stopAll(cluster);
    expect(dump(store)).toMatchObject({
      records: Object.fromEntries(RECORDS),
      damage: [expect.stringContaining('former replica')],
    });
  });

  test('is named by the plan of a recovery', () => {
    const damaged = plan(interruptedRebuild(), 's3').groups.flatMap((group) => group.damaged);
    expect(damaged).toEqual([{ storeId: 's3', why: expect.stringContaining('dump --from-disk') }]);
  });

  test('outlasts a replacement that fails, and is deleted once one has become a voter', () => {
    const cluster = interruptedRebuild();
    const store = cluster.store('s3');
    quarantine(store);
    for (const id of ['s1', 's2']) cluster.store(id).start();
    cluster.until(() => store.node.host.replica(1)?.raftId === 5, 120_000);
    expect(generationsOn(store)).toContain(1);
    expectMembers(cluster, 's1 s2 s3');
    cluster.run(5_000);
    expect(generationsOn(store)).toEqual([store.node.host.replica(1)?.generation]);
    cluster.lead(1, 's3');
    expectRecords(cluster);
  });

  test('stays on all stores if all replicas are quarantined at once', () => {
    const cluster = filled('s1 s2 s3', 4);
    cluster.policy({ replaceAfterMs: 20_000 });
    const stores = cluster.stores.slice(0, 3);
    for (const store of stores) quarantine(store);
    cluster.run(60_000);
    stopAll(cluster);
    for (const store of stores) expect(dump(store).records).toEqual(Object.fromEntries(RECORDS));
  });
});

test.each([
  ['s4', ['s4']],
  ['s3 s4 s5', ['s4', 's5']],
])('a group on %s loses nothing while %j run without their volumes', (members, ids) => {
  const cluster = filled(members, 5);
  cluster.policy({ replaceAfterMs: 20_000 });
  const stores = ids.map((id) => cluster.store(id));
  for (const store of stores) store.crash();
  const volumes = stores.map(({ log, state, metadata }) => ({ log, state, metadata }));
  for (const store of stores) {
    store.wipe();
    store.start();
  }
  cluster.run(45_000);
  for (const store of stores) store.crash();
  for (const [at, store] of stores.entries()) Object.assign(store, volumes[at]).start();
  cluster.run(10_000);
  expectRecords(cluster);
});

test('a clock jump does not shorten the delay of self-repair', () => {
  const cluster = filled('s1 s2 s3', 4);
  cluster.policy({ replaceAfterMs: 20_000 });
  cluster.store('s3').crash();
  cluster.run(2_000);
  for (const store of cluster.stores) store.wallOffsetMs = YEAR_MS;
  cluster.run(15_000);
  expect(cluster.lines('self-repair')).toEqual([]);
  cluster.until(() => cluster.lines('self-repair').length > 0);
});

test('a log from before the creation of a replica does not make the store overwrite its state', () => {
  const cluster = filled('s4', 4);
  const store = cluster.store('s4');
  store.crash();
  const { log } = store;
  const before = [...storedReplicas(store.state, 1)];
  store.log = new MemoryLogStore({ timers: cluster.time, delayMs: () => 1 });
  store.start();
  cluster.run(15_000);
  store.crash();
  expect([...storedReplicas(store.state, 1)]).toEqual(before);
  expect(cluster.lines('replica-quarantined')).toMatchObject([{ why: expect.stringContaining('no log') }]);
  store.log = log;
  expect(dump(store).records).toEqual(Object.fromEntries(RECORDS));
});

test('a replica with unreadable log entries serves until the others are verified, and is then rebuilt', () => {
  const cluster = filled('s1 s2 s3');
  const failing = new Set(cluster.stores);
  for (const store of cluster.stores) {
    const replica = must(store.node.host.replica(1), 'a replica');
    const isFailing = (): boolean => failing.has(store) && store.node.host.replica(1) === replica;
    Object.assign(store.log, {
      readFault: () => (isFailing() ? { group: replica.group, why: 'EIO' } : undefined),
    });
  }
  cluster.run(15_000);
  expectRecords(cluster);
  expect(cluster.lines('replica-quarantined')).toEqual([]);
  expect(cluster.admin('status', { after: '' }).problems).toContainEqual(
    expect.objectContaining({
      what: expect.stringContaining('on s3 has unreadable entries'),
      evidence: 'EIO',
    }),
  );
  for (const id of ['s1', 's2']) failing.delete(cluster.store(id));
  cluster.until(() => cluster.store('s3').node.host.replica(1)?.raftId === 4, 120_000);
  expectMembers(cluster, 's1 s2 s3');
  expect(cluster.lines('replica-rebuild')).toHaveLength(1);
});

test('a sole replica drops unreadable log entries that its durable state includes', () => {
  const cluster = filled('s1');
  const store = cluster.store('s1');
  const { log } = store;
  const { group, durableIndex } = must(store.node.host.replica(1), 'a replica');
  const readFault = () => (log.span(group).first < durableIndex ? { group, why: 'EIO' } : undefined);
  expect(readFault()).toBeDefined();
  Object.assign(log, { readFault });
  cluster.run(2_000);
  expect(readFault()).toBeUndefined();
  store.crash();
  store.start();
  expectRecords(cluster);
});

describe('a controller that continues from an older copy', () => {
  /** Restores the controller's stores to the time before `meanwhile`, and lets its config numbers pass the former ones. Returns the status. */
  function fork(cluster: ClusterFixture, meanwhile: () => void): string {
    const disk = { timers: cluster.time, delayMs: () => 0.2 };
    const copies = cluster.stores
      .slice(0, 3)
      .map((store) => ({ store, log: store.log.copyTo(disk), state: store.state.copy() }));
    meanwhile();
    const { number } = cluster.store('s4').node.config;
    stopAll(cluster);
    for (const { store, log, state } of copies)
      Object.assign(store, { log, state: store.state.rolledBackTo(state) }).start();
    for (let at = 0; at <= number; at++) sendAdmin(cluster, 'policy', { maintenance: at % 2 === 0 });
    for (const id of ['s4', 's5']) cluster.store(id).start();
    cluster.run(10_000);
    expect(cluster.store('s5').node.config.number).toBeGreaterThan(number);
    const status = JSON.stringify(sendAdmin(cluster, 'status', { after: '' }));
    stopAll(cluster);
    const { records } = dump(cluster.store('s4'));
    expect({ ...records, ...dump(cluster.store('s5')).records }).toEqual(Object.fromEntries(RECORDS));
    return status;
  }

  test('does not cause the deletion of a serving group that it has never seen', () => {
    const cluster = filled('s4', 5);
    const status = fork(cluster, () => {
      const controllers = cluster.stores.slice(0, 3);
      afterStep(cluster, MoveStep.freeze, () => {
        for (const store of controllers) store.crash();
      });
      cluster.join([2, 's5']);
      cluster.run(5_000);
    });
    expect(dump(cluster.store('s5')).records).not.toEqual({});
    expect(status).toContain('store s5 keeps a replica of group 2');
  });

  test('does not cause the deletion of a frozen shard whose move it has never seen', () => {
    const cluster = filled('s4', 5);
    cluster.join([2, 's5']);
    cluster.settled();
    cluster.run(5_000);
    fork(cluster, () => {
      afterStep(cluster, MoveStep.freeze, () => cluster.store('s5').crash());
      cluster.move(
        cluster.config.shards.findIndex(({ owner }) => owner === 1),
        2,
      );
      cluster.until(() => !cluster.store('s5').isRunning);
      cluster.run(2_000);
    });
  });
});
