import { simulate, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

// The first two tests are quoted verbatim in docs/guide/testing-applications.md.

test('an acknowledged write survives a power cut of all stores', async () => {
  using cluster = testCluster({ seed: 1, stores: 3 });
  const db = cluster.client();
  await cluster.run(async () => {
    await db.put('alice', 'hello');
    cluster.powerCut(...cluster.stores);
    await cluster.advance(1_000);
    for (const store of cluster.stores) cluster.restart(store);
    expect((await db.get('alice'))?.text()).toBe('hello');
  });
  cluster.check();
});

const DAY = 86_400_000;

test.for([
  // Berlin skips from 02:00 to 03:00 on 28 March, and repeats that hour on 31 October.
  { start: '2027-03-26T12:00Z', runs: ['03-27T01:30', '03-28T01:00', '03-29T00:30'] },
  { start: '2027-10-29T12:00Z', runs: ['10-30T00:30', '10-31T00:30', '11-01T01:30'] },
])('a job runs once in each of three nights after $start', async ({ start, runs }) => {
  using cluster = testCluster({ startTime: new Date(start) });
  const reports = cluster.client().queue('reports');
  const seen: string[] = [];
  await cluster.run(async () => {
    reports.schedule('nightly', {}, { cron: '30 2 * * *', timezone: 'Europe/Berlin' });
    reports.work(() => seen.push(new Date(cluster.now()).toISOString().slice(5, 16)));
    await cluster.jump(3 * DAY);
  });
  expect(seen).toEqual(runs);
});

for (const seed of [1, 2, 3]) {
  test(`a counter stays exact through five seconds of faults (seed ${seed})`, async () => {
    using cluster = testCluster({ seed });
    const db = cluster.client({ timeout: 30_000 });
    await cluster.run(async () => {
      const storm = cluster.storm(5_000);
      for (let number = 1; number <= 50; number++) {
        expect((await db.increment('visits')).value).toBe(number);
        await cluster.advance(100);
      }
      await storm;
    });
    cluster.check();
  });
}

test('reads continue while a shard moves to a new group', async () => {
  using cluster = testCluster({ stores: 4, groups: 1 });
  const db = cluster.client();
  await cluster.run(async () => {
    await db.put('alice', 'hello');
    await db.admin.join({ 2: ['s2', 's3', 's4'] });
    while ((await db.admin.moves()).length > 0) {
      expect((await db.get('alice'))?.text()).toBe('hello');
      await cluster.advance(20);
    }
  });
  cluster.check();
});

test('a simulation with a chosen seed finds no violation', () => {
  const result = simulate({ seed: 42, seconds: 2, faults: ['power-cut', 'partition'] });
  expect(result.failure?.report()).toBeUndefined();
  expect(result.operations).toBeGreaterThan(0);
});
