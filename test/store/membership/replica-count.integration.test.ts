import { Prng } from '@flotilla/base';
import type { StatusPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import {
  expectMembers,
  isChanging,
  sendAdmin,
  serving,
  storesOf,
  write,
} from '../../support/store/membership.ts';

function setReplicas(cluster: ClusterFixture, gid: number, stores: string, plan = false) {
  return sendAdmin(cluster, 'setReplicas', { plan, gid, stores: stores.split(' ') });
}

function problems(cluster: ClusterFixture): StatusPage['problems'] {
  const reply = sendAdmin(cluster, 'status', { after: '' });
  return reply.ok ? (reply.result as StatusPage).problems : [];
}

test.each([0, 1])('group %i goes from 3 replicas to 1, 3, 5 and 3, and keeps its data', (gid) => {
  const cluster = serving(5);
  for (const stores of ['s2', 's2 s1 s3', 's2 s1 s3 s4 s5', 's3 s4 s5']) {
    write(cluster, stores);
    setReplicas(cluster, gid, stores);
    expectMembers(cluster, stores, gid);
  }
  expect(cluster.store('s3').node.config.extensions).toBeUndefined();
  cluster.store('s3').crash();
  write(cluster, 'last');
  expect(sendAdmin(cluster, 'policy', { auto: false })).toMatchObject({ result: { changed: true } });
});

test.each([1, 2, 3])(
  'a controller that started on one store grows and shrinks while its leaders crash, with seed %i',
  (seed) => {
    const random = new Prng(seed);
    const cluster = new ClusterFixture({ count: 5 });
    cluster.store('s1').bootstrap = ['s1'];
    for (const store of cluster.stores) store.start();
    cluster.until(() => cluster.stores.every((store) => store.node.config.stores.length === 5));
    for (const stores of ['s1 s2 s3', 's1 s2 s3 s4 s5', 's3 s4 s5', 's1']) {
      setReplicas(cluster, 0, stores);
      for (let crashes = 0; crashes < 4; crashes++) {
        const leader = cluster.leader(0);
        cluster.run(random.below(150));
        const victims = random.below(4) === 0 ? cluster.stores : [leader];
        for (const store of victims) store.crash();
        cluster.run(random.below(500));
        for (const store of victims) store.start();
      }
      expectMembers(cluster, stores, 0);
    }
    expect(sendAdmin(cluster, 'policy', { auto: false })).toMatchObject({ result: { changed: true } });
  },
);

test('a group moves to entirely different stores', () => {
  const cluster = serving(4);
  setReplicas(cluster, 1, 's4');
  expectMembers(cluster, 's4');
  write(cluster, 'a');
});

test('a plan lists the steps and changes nothing', () => {
  const cluster = serving(5);
  const message = 'group 1 will run on s2, s3, s4, s5: replace s1 by s4, add s5';
  expect(setReplicas(cluster, 1, 's2 s3 s4 s5', true)).toMatchObject({
    result: { message: expect.stringContaining(message) },
  });
  cluster.run(1_000);
  expect(storesOf(cluster.store('s1'))).toBe('s1 s2 s3');
});

test.each(['s2', 's3'])('the replica on the stopped store %s is removed first', (stopped) => {
  const cluster = serving(3);
  cluster.store(stopped).crash();
  cluster.leader(1);
  setReplicas(cluster, 1, 's1');
  expectMembers(cluster, 's1');
});

test('a removal waits while the remaining voters would have no quorum', () => {
  const cluster = serving(3);
  sendAdmin(cluster, 'transferLeader', { gid: 1, store: 's1' });
  sendAdmin(cluster, 'transferLeader', { gid: 0, store: 's1' });
  cluster.run(10_000);
  cluster.onApplied = (_store, replica) => {
    if (replica.group.gid === 0) cluster.time.set(0, () => cluster.store('s2').crash());
  };
  setReplicas(cluster, 1, 's1 s2');
  cluster.run(10_000);
  cluster.onApplied = undefined;
  expect(isChanging(cluster.store('s1'))).toBe(true);
  write(cluster, 'a');
  cluster.store('s2').start();
  expectMembers(cluster, 's1 s2');
});

test('status explains a removal that waits for a store, and its command removes that store first', () => {
  const cluster = serving(3);
  sendAdmin(cluster, 'transferLeader', { gid: 1, store: 's1' });
  sendAdmin(cluster, 'transferLeader', { gid: 0, store: 's1' });
  cluster.run(10_000);
  cluster.onApplied = (_store, replica) => {
    if (replica.group.gid === 0) cluster.time.set(0, () => cluster.store('s3').crash());
  };
  setReplicas(cluster, 1, 's1');
  cluster.run(10_000);
  cluster.onApplied = undefined;
  expect(problems(cluster)).toContainEqual(
    expect.objectContaining({
      what: 'group 1 is waiting to remove its replica on s2',
      command: 'flotilla replicas 1 --stores s1',
    }),
  );
  setReplicas(cluster, 1, 's1');
  expectMembers(cluster, 's1');
});

test('stores that are down or full are refused', () => {
  const cluster = serving(5);
  cluster.store('s3').crash();
  cluster.store('s4').crash();
  cluster.store('s5').freeBytes = 400_000_000;
  cluster.run(1_000);
  expect(() => setReplicas(cluster, 1, 's1 s2 s4')).toThrow('store-down');
  expect(() => setReplicas(cluster, 1, 's1 s2 s5')).toThrow('store-full');
  expect(() => sendAdmin(cluster, 'replace', { gid: 1, from: 's3', to: 's5' })).toThrow('store-full');
  expect(() => sendAdmin(cluster, 'setLearners', { gid: 1, stores: ['s5'] })).toThrow('store-full');
  expect(() => setReplicas(cluster, 1, 's1 s3')).toThrow('quorum-endangered');
  expect(() => setReplicas(cluster, 1, 's1 s9')).toThrow('unknown-store');
  expect(() => setReplicas(cluster, 9, 's1')).toThrow('unknown-group');
});

test('a repeated command does not need the space for its copy again', () => {
  const cluster = serving(4);
  setReplicas(cluster, 1, 's1 s2 s4');
  cluster.store('s4').freeBytes = 400_000_000;
  expect(setReplicas(cluster, 1, 's1 s2 s4')).toMatchObject({
    result: { message: expect.stringContaining('is moving to') },
  });
});

test('status warns while the controller is less replicated than the data', () => {
  const cluster = serving(3);
  setReplicas(cluster, 0, 's2');
  expectMembers(cluster, 's2', 0);
  expect(problems(cluster)).toMatchObject([{ severity: 'warning', command: 'flotilla scale' }]);
  setReplicas(cluster, 0, 's1 s2 s3');
  expectMembers(cluster, 's2 s1 s3', 0);
  expect(problems(cluster)).toEqual([]);
});
