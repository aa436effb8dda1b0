// @module-tag release
import type { Db } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { describe, expect, test } from 'vitest';

// Every long-running operation must finish under write load where no leader can hold a lease.

const KEYS = Array.from({ length: 12 }, (_, at) => `k${at}`);
const REGIONS = ['a', 'b', 'c', 'd', 'e'];

interface Rig {
  readonly cluster: TestCluster;
  readonly db: Db;
  readonly until: (condition: () => Promise<boolean>) => Promise<void>;
  readonly keyIn: (gid: number) => string;
}

/** Four stores and the client are all equally far apart. Group 1 is on s1 to s3, and group 2 on s2 to s4. */
async function underLoad(roundTripMs: number, program: (rig: Rig) => Promise<void>): Promise<void> {
  const machines = { a: ['s1'], b: ['s2'], c: ['s3'], d: ['s4'], e: ['app', 'other'] };
  const roundTripsMs = REGIONS.flatMap((left, at) =>
    REGIONS.slice(at + 1).map((right) => [left, right, roundTripMs] as const),
  );
  using cluster = testCluster({ stores: 4, shards: 4, regions: { machines, roundTripsMs, jitter: 0.1 } });
  const db = cluster.client({ name: 'app' });
  const writer = cluster.client();
  let isOver = false;
  const write = async (key: string, at: number): Promise<void> => {
    await cluster.advance((at * roundTripMs) / KEYS.length);
    for (let count = 0; !isOver; count++) await writer.put(`load/${key}`, `${count}`);
  };
  const until = async (condition: () => Promise<boolean>): Promise<void> => {
    while (!(await condition())) await cluster.advance(200);
  };
  const keyIn = (gid: number): string => KEYS.find((key) => cluster.groupOf(key) === gid) as string;
  const main = async (): Promise<void> => {
    await cluster.advance(2_000);
    await program({ cluster, db, until, keyIn });
    isOver = true;
  };
  await cluster.run(() => Promise.all([main(), ...KEYS.map(write)]));
  cluster.check();
}

describe.each([200, 400])('with round trips of %i ms', (roundTripMs) => {
  const scenario = (title: string, program: (rig: Rig) => Promise<void>): void =>
    test(title, () => underLoad(roundTripMs, program));

  scenario('a group leaves, and a watch follows its shards', async ({ db, until, keyIn }) => {
    const key = keyIn(1);
    await db.put(key, 'before');
    const watch = db.watch({ key });
    await watch.ready;
    await db.admin.leave([1]);
    await until(async () => (await db.admin.config()).groups.length === 1);
    expect((await db.get(key))?.text()).toBe('before');
    await db.put(key, 'after');
    for await (const event of watch) {
      expect(event).toMatchObject({ key });
      break;
    }
  });

  scenario('a store drains, and a group shrinks', async ({ cluster, db, until }) => {
    const stores = async () => (await db.admin.config()).groups[0]?.replicas.map(({ storeId }) => storeId);
    await db.admin.transferLeader(1, 's1');
    await db.admin.drain('s1');
    await until(async () => (await stores())?.join() === 's2,s3,s4');
    await db.admin.setReplicas(1, ['s2', 's4']);
    await until(async () => (await stores())?.length === 2);
    expect(['s2', 's4']).toContain(cluster.leaderOf(1));
  });

  scenario('a backup finds an instant', async ({ db }) => {
    // The copy is cut short, because compression needs real time.
    const write = async (name: string): Promise<void> => {
      if (name.includes('shard-')) throw new Error('the cut is open');
    };
    const to = { write, read: async function* () {} };
    await expect(db.admin.backup({ to })).rejects.toThrow('the cut is open');
  });

  scenario('replicas are verified, and status finds nothing wrong', async ({ db }) => {
    expect(await db.admin.verify()).toMatchObject({ result: 'verified' });
    const { problems } = await db.admin.status();
    expect(problems.filter(({ what }) => !what.includes('clock'))).toEqual([]);
  });

  scenario('status reaches a store through another', async ({ cluster, db }) => {
    cluster.partition(['s1'], ['s2']);
    cluster.partition(['s3'], ['s4']);
    await cluster.advance(6_000);
    expect((await db.admin.status()).stores.filter(({ up }) => !up)).toEqual([]);
  });

  scenario('a transaction commits, and an abandoned one is resolved', async ({ cluster, db, keyIn }) => {
    const keys = [keyIn(1), keyIn(2)];
    const putAll = (client: Db, value: string) =>
      client.atomic({ writes: keys.map((key) => ({ type: 'put', key, value })) });
    const other = cluster.client({ name: 'other' });
    await putAll(other, 'first');
    await cluster.advance(3_000);
    putAll(other, 'abandoned').catch(() => {});
    await cluster.advance(roundTripMs);
    cluster.partition(['other'], cluster.stores);
    await cluster.advance(roundTripMs);
    expect((await db.getMany(keys)).map((record) => record?.text())).toEqual(['first', 'first']);
    await putAll(db, 'last');
  });

  scenario('contending transactions all commit', async ({ cluster, db, keyIn }) => {
    const keys = [keyIn(1), keyIn(2)];
    const append = (client: Db) =>
      client.transaction(
        async (tx) => {
          for (const [at, record] of (await tx.getMany(keys)).entries())
            tx.put(keys[at] as string, `${record?.text() ?? ''}x`);
        },
        { timeout: 40_000 },
      );
    await Promise.all([db, db, cluster.client({ name: 'other' })].map(append));
    expect((await db.getMany(keys)).map((record) => record?.text())).toEqual(['xxx', 'xxx']);
  });
});

test('steady stale reads stay in their region although the group has no writes', async () => {
  const machines = { a: ['s1', 's2'], b: ['s3', 'app'] };
  using cluster = testCluster({ groups: 1, regions: { machines, roundTripsMs: [['a', 'b', 200]] } });
  const db = cluster.client({ name: 'app' });
  await cluster.run(async () => {
    await db.admin.transferLeader(1, 's1');
    await cluster.advance(2_000);
    for (let count = 0; count < 50; count++) {
      const startMs = cluster.now();
      await db.get('key', { read: 'stale' });
      expect(cluster.now() - startMs).toBeLessThan(100);
      await cluster.advance(500);
    }
  });
});
