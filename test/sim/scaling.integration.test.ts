import { DISK_RESERVE_BYTES, FlotillaError } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { layoutOfSeed } from '../../packages/testkit/src/cluster-shape.ts';
import { seedsOf } from '../support/seeds.ts';

// A cluster grows and shrinks under faults. Each step is first tried by a scaler that dies, and may have another target.

const STORE_COUNTS = [4, 9, 5, 3];
const ACCOUNTS = Array.from({ length: 6 }, (_, at) => `account/${at}`);
const RECORDS = Array.from({ length: 40 }, (_, at) => [`record/${at}`, `${at}`.repeat(at ** 2)] as const);
/** Fewer ranges than the largest cluster has groups. */
const BOUNDARIES = ['account/2', 'account/4', 'record/2', 'record/3', 'register/4'];
const NODES = 3;
const STORM_MS = 1_200;
const STEP_MS_MAX = 60_000;

function ignoreClientError(error: unknown): void {
  if (!(error instanceof FlotillaError)) throw error;
}

/** Returns the number of calls that succeeded. */
async function work(cluster: TestCluster, db: Db, signal: AbortSignal): Promise<number> {
  const below = (limit: number): number => Math.floor(cluster.random() * limit);
  const calls = [
    () => db.put(`register/${below(8)}`, `${cluster.random()}`),
    () => db.get(`register/${below(8)}`),
    () =>
      db.transaction(async (tx) => {
        const at = below(ACCOUNTS.length);
        tx.increment(ACCOUNTS.at(at) as string, 1);
        tx.increment(ACCOUNTS.at(at - 1) as string, -1);
      }),
  ];
  let done = 0;
  for (; !signal.aborted; await cluster.advance(below(300)))
    await calls[below(calls.length)]?.().then(() => done++, ignoreClientError);
  return done;
}

async function scaleUnderFaults(cluster: TestCluster, operator: Db, count: number): Promise<void> {
  const stores = cluster.stores.slice(0, count);
  const doomed = cluster.client();
  const other = cluster.random() < 0.5 ? stores : cluster.stores.slice(Math.floor(cluster.random() * 7));
  await Promise.all([
    doomed.admin.scale({ stores: other }).catch(ignoreClientError),
    cluster.storm(STORM_MS),
    cluster.advance(cluster.random() * STORM_MS).then(async () => {
      void doomed.close();
      await operator.admin.scale({ stores });
    }),
  ]);
  // A step of the dead scaler may have arrived late.
  await operator.admin.scale({ stores });
  const { controller, groups, shards } = await operator.admin.config();
  const used = new Set(
    [controller, ...groups].flatMap(({ replicas }) => replicas.map(({ storeId }) => storeId)),
  );
  expect([groups.length, [...used].sort()]).toEqual([count, stores]);
  const sizes = groups.map(({ gid }) => shards.filter(({ owner }) => owner === gid).length);
  expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
}

/** The drain is still copying when the first faults begin. */
async function avoidFullStore(cluster: TestCluster, { admin }: Db): Promise<void> {
  const at = Math.floor(cluster.random() * NODES);
  const [drained, full] = [`s${at + 1}`, `s${at + 1 + NODES}`];
  cluster.freeSpace(full, DISK_RESERVE_BYTES);
  await expect(admin.scale({ stores: cluster.stores })).rejects.toMatchObject({ reason: 'disk-space' });
  const { replicas } = await admin.drain(drained);
  expect(replicas.map(({ to }) => to === full)).toEqual([false, false]);
  cluster.recover();
}

async function expectSeparateNodes({ admin }: Db): Promise<void> {
  for (let { number } = await admin.config(); number > 0; number--) {
    const { controller, groups } = await admin.config(number);
    for (const { gid, replicas } of [controller, ...groups]) {
      const nodes = new Set(replicas.map(({ storeId }) => Number(storeId.slice(1)) % NODES));
      expect(nodes.size, `group ${gid} in config ${number}`).toBe(replicas.length);
    }
  }
}

test.each(seedsOf('scaling-seeds'))('scaling under faults, FLOTILLA_SEED=%i', async (seed) => {
  const nodes = seed % 3 === 0 ? 0 : NODES;
  const layout = layoutOfSeed(seed);
  using cluster = testCluster({
    seed,
    stores: 9,
    groups: 1,
    layout,
    ...(layout === 'hash' && { shards: 12 }),
    zones: seed % 2 === 0 ? 3 : 0,
    nodes,
  });
  const operator = cluster.client({ timeout: STEP_MS_MAX });
  const end = new AbortController();
  await cluster.run(
    async () => {
      if (layout === 'range') for (const key of BOUNDARIES) await operator.admin.splitAt(key);
      await operator.putMany(RECORDS);
      expect((await operator.admin.config()).stores[2]?.zone).toBe(seed % 2 === 0 ? 'z3' : '');
      const workers = Promise.all([1, 2].map(() => work(cluster, cluster.client(), end.signal)));
      await avoidFullStore(cluster, operator);
      for (const count of STORE_COUNTS)
        await cluster.run(() => scaleUnderFaults(cluster, operator, count), { withinMs: STEP_MS_MAX });
      end.abort();
      if (nodes > 0) await expectSeparateNodes(operator);
      expect(Math.min(...(await workers))).toBeGreaterThan(0);
      for (const store of cluster.stores.slice(3)) if (cluster.isUp(store)) cluster.kill(store);
      const accounts = await operator.transaction((tx) => tx.getMany(ACCOUNTS));
      expect(accounts.reduce((sum, account) => sum + Number(account?.text() ?? 0), 0)).toBe(0);
      const records = await operator.getMany(RECORDS.map(([key]) => key));
      expect(records.map((record) => [record?.key, record?.text()])).toEqual(RECORDS);
    },
    { withinMs: (STORE_COUNTS.length + 1) * STEP_MS_MAX },
  );
  cluster.check();
});
