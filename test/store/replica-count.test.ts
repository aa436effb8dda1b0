import { Prng } from '@flotilla/base';
import type { StatusPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Bench } from './bench.ts';
import { expectMembers, isChanging, sendAdmin, serving, storesOf, write } from './membership.ts';

function setReplicas(bench: Bench, gid: number, stores: string, plan = false) {
  return sendAdmin(bench, 'setReplicas', { plan, gid, stores: stores.split(' ') });
}

function problems(bench: Bench): StatusPage['problems'] {
  const reply = sendAdmin(bench, 'status', { after: '' });
  return reply.ok ? (reply.result as StatusPage).problems : [];
}

test.each([0, 1])('group %i goes from 3 replicas to 1, 3, 5 and 3, and keeps its data', (gid) => {
  const bench = serving(5);
  for (const stores of ['s2', 's2 s1 s3', 's2 s1 s3 s4 s5', 's3 s4 s5']) {
    write(bench, stores);
    setReplicas(bench, gid, stores);
    expectMembers(bench, stores, gid);
  }
  expect(bench.store('s3').node.config.extensions).toBeUndefined();
  bench.store('s3').crash();
  write(bench, 'last');
  expect(sendAdmin(bench, 'policy', { auto: true })).toMatchObject({ result: { changed: true } });
});

test.each([1, 2, 3])(
  'a controller that started on one store grows and shrinks while its leaders crash, with seed %i',
  (seed) => {
    const random = new Prng(seed);
    const bench = new Bench({ count: 5 });
    bench.store('s1').bootstrap = ['s1'];
    for (const store of bench.stores) store.start();
    bench.until(() => bench.stores.every((store) => store.node.config.stores.length === 5));
    for (const stores of ['s1 s2 s3', 's1 s2 s3 s4 s5', 's3 s4 s5', 's1']) {
      setReplicas(bench, 0, stores);
      for (let crashes = 0; crashes < 4; crashes++) {
        const leader = bench.leader(0);
        bench.run(random.below(150));
        const victims = random.below(4) === 0 ? bench.stores : [leader];
        for (const store of victims) store.crash();
        bench.run(random.below(500));
        for (const store of victims) store.start();
      }
      expectMembers(bench, stores, 0);
    }
    expect(sendAdmin(bench, 'policy', { auto: true })).toMatchObject({ result: { changed: true } });
  },
);

test('a group moves to entirely different stores', () => {
  const bench = serving(4);
  setReplicas(bench, 1, 's4');
  expectMembers(bench, 's4');
  write(bench, 'a');
});

test('a plan lists the steps and changes nothing', () => {
  const bench = serving(5);
  const message = 'group 1 will run on s2, s3, s4, s5: replace s1 by s4, add s5';
  expect(setReplicas(bench, 1, 's2 s3 s4 s5', true)).toMatchObject({
    result: { message: expect.stringContaining(message) },
  });
  bench.run(1_000);
  expect(storesOf(bench.store('s1'))).toBe('s1 s2 s3');
});

test.each(['s2', 's3'])('the replica on the stopped store %s is removed first', (stopped) => {
  const bench = serving(3);
  bench.store(stopped).crash();
  bench.leader(1);
  setReplicas(bench, 1, 's1');
  expectMembers(bench, 's1');
});

test('a removal waits while the remaining voters would have no quorum', () => {
  const bench = serving(3);
  sendAdmin(bench, 'transferLeader', { gid: 1, store: 's1' });
  sendAdmin(bench, 'transferLeader', { gid: 0, store: 's1' });
  bench.run(10_000);
  bench.onApplied = (_store, replica) => {
    if (replica.group.gid === 0) bench.time.set(0, () => bench.store('s2').crash());
  };
  setReplicas(bench, 1, 's1 s2');
  bench.run(10_000);
  bench.onApplied = undefined;
  expect(isChanging(bench.store('s1'))).toBe(true);
  write(bench, 'a');
  bench.store('s2').start();
  expectMembers(bench, 's1 s2');
});

test('status explains a removal that waits for a store, and its command removes that store first', () => {
  const bench = serving(3);
  sendAdmin(bench, 'transferLeader', { gid: 1, store: 's1' });
  sendAdmin(bench, 'transferLeader', { gid: 0, store: 's1' });
  bench.run(10_000);
  bench.onApplied = (_store, replica) => {
    if (replica.group.gid === 0) bench.time.set(0, () => bench.store('s3').crash());
  };
  setReplicas(bench, 1, 's1');
  bench.run(10_000);
  bench.onApplied = undefined;
  expect(problems(bench)).toContainEqual(
    expect.objectContaining({
      what: 'group 1 is waiting to remove its replica on s2',
      command: 'flotilla replicas 1 --stores s1',
    }),
  );
  setReplicas(bench, 1, 's1');
  expectMembers(bench, 's1');
});

test('stores that are down or full are refused', () => {
  const bench = serving(5);
  bench.store('s3').crash();
  bench.store('s4').crash();
  bench.store('s5').freeBytes = 400_000_000;
  bench.run(1_000);
  expect(() => setReplicas(bench, 1, 's1 s2 s4')).toThrow('store-down');
  expect(() => setReplicas(bench, 1, 's1 s2 s5')).toThrow('store-full');
  expect(() => setReplicas(bench, 1, 's1 s3')).toThrow('quorum-endangered');
  expect(() => setReplicas(bench, 1, 's1 s9')).toThrow('unknown-store');
  expect(() => setReplicas(bench, 9, 's1')).toThrow('unknown-group');
});

test('format 2 changes are refused before the upgrade is finalized', () => {
  const bench = new Bench();
  for (const store of bench.stores) store.formatMax = 1;
  bench.serving();
  expect(() => setReplicas(bench, 1, 's1')).toThrow('flotilla upgrade finalize');
  expect(() => sendAdmin(bench, 'policy', { replaceAfterMs: 5_000 })).toThrow('flotilla upgrade finalize');
});

test('status warns while the controller is less replicated than the data', () => {
  const bench = serving(3);
  setReplicas(bench, 0, 's2');
  expectMembers(bench, 's2', 0);
  expect(problems(bench)).toMatchObject([
    { severity: 'warning', command: 'flotilla replicas 0 --stores s1,s2,s3' },
  ]);
  setReplicas(bench, 0, 's1 s2 s3');
  expectMembers(bench, 's2 s1 s3', 0);
  expect(problems(bench)).toEqual([]);
});
