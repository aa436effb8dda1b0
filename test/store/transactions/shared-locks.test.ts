import type { Db } from '@flotilla/client';
import { type TestCluster, type TestClusterOptions, testCluster } from '@flotilla/testkit';
import { expect, test, vi } from 'vitest';

// A series of younger transactions with shared locks must not keep an older writer out.
vi.setConfig({ testTimeout: 60_000 });

/** Slow disks make the locks of successive attempts overlap. */
async function withSlowDisks(
  options: TestClusterOptions,
  program: (cluster: TestCluster, db: Db) => Promise<void>,
): Promise<void> {
  using cluster = testCluster({ groups: 3, record: false, ...options });
  const db = cluster.client();
  await cluster.run(async () => {
    await db.put('first', '');
    for (const store of cluster.stores) cluster.slowDisk(store, 20);
    await program(cluster, db);
  });
}

async function takeSeats(cluster: TestCluster, db: Db): Promise<void> {
  const startMs = cluster.now();
  const taken = await Promise.all(
    Array.from({ length: 20 }, (_, at) =>
      db.transaction(async (tx) => {
        if ((await tx.scan({ prefix: 'seat/' }).toArray()).length >= 5) return false;
        tx.put(`seat/${at}`, '');
        return true;
      }),
    ),
  );
  expect(taken.filter(Boolean)).toHaveLength(5);
  expect(cluster.now() - startMs).toBeLessThan(3_000);
}

test('transactions that insert into the range that they scan all finish', () =>
  withSlowDisks({ shards: 6 }, takeSeats));

test('they also finish if the range is split among groups', { tags: 'release' }, () =>
  withSlowDisks({ layout: 'range', groups: 1 }, async (cluster, db) => {
    for (const key of ['seat/15', 'seat/4']) await db.admin.splitAt(key);
    await db.admin.scale({ groups: 3 });
    expect(new Set(['seat/0', 'seat/2', 'seat/5'].map((key) => cluster.groupOf(key))).size).toBe(3);
    await takeSeats(cluster, db);
  }),
);

test.each(['home', 'participant'])('a key in the %s is written while others steadily read it', (role) =>
  withSlowDisks({ shards: 3 }, async (cluster, db) => {
    const names = Array.from({ length: 64 }, (_, at) => `k${at}`);
    const [definition, other] = [1, 2].map((gid) => names.find((key) => cluster.groupOf(key) === gid)) as [
      string,
      string,
    ];
    let isDone = false;
    const readers = Array.from({ length: 12 }, async (_, at) => {
      await cluster.advance(11 * at);
      while (!isDone)
        await db.transaction(async (tx) => {
          await tx.get(definition);
          tx.put(`{${other}}${at}`, '');
        });
    });
    await cluster.advance(300);
    try {
      await db.transaction(
        async (tx) => {
          tx.put(definition, 'new');
          if (role === 'participant') tx.increment(other);
        },
        { timeout: 1_000 },
      );
    } finally {
      isDone = true;
      await Promise.all(readers);
    }
    expect((await db.get(definition))?.text()).toBe('new');
  }),
);
