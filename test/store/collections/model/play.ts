import assert from 'node:assert/strict';
import { Prng } from '@flotilla/base';
import { type Db, FlotillaError, type KeyRecord } from '@flotilla/client';
import { testCluster } from '@flotilla/testkit';
import { INDEXES } from './application.ts';
import { Trial, tolerate, type World } from './trial.ts';

/** Plays one seed: rounds of calls on two collections, beside faults, moves, splits and audits of the raw keys. */

type Layout = 'hash' | 'range';

const ROUNDS = 3;
/** More records than one step of a build or a migration reads. */
const MANY = 104;
const FEW = 4;
const BOUNDARIES = [
  '{a}',
  '{t2}',
  'catalog/',
  'all/users/index/',
  'all/users/index/bySlug/~s',
  'all/users/record/',
  'all/users/record/c',
];

async function readSnapshot(db: Db): Promise<KeyRecord[]> {
  await using snapshot = await db.snapshot({ prefix: 'collection/' });
  return await snapshot.scan().toArray();
}

/** The stores refuse frequent snapshots, and the last audit must succeed. */
function readInTransaction(db: Db): Promise<KeyRecord[]> {
  return db.transaction((tx) => tx.scan({ prefix: 'collection/' }).toArray(), { timeout: 30_000 });
}

async function audit(trials: readonly Trial[], read: () => Promise<KeyRecord[]>): Promise<string[][]> {
  const checks = trials.map((trial) => trial.beginAudit());
  const records = await read();
  return checks.map((check) => check(records));
}

async function disturb({ cluster, random, note }: World): Promise<void> {
  await cluster.advance(random.below(50));
  const leader = cluster.leaderOf(1 + random.below(2));
  const kind = random.below(10);
  if (kind === 0) {
    note('storms');
    await cluster.storm(1_000);
  } else if (kind < 4 && leader !== undefined) {
    note('leaders killed, paused or cut off');
    if (kind === 1) cluster.powerCut(leader);
    else if (kind === 2) cluster.pause(leader);
    else cluster.partition([leader], [...cluster.stores.filter((store) => store !== leader), 'c1', 'c2']);
    await cluster.advance(random.below(1_000));
    cluster.recover();
  }
}

async function reshape({ cluster, random, note }: World, { admin }: Db, layout: Layout): Promise<void> {
  await cluster.advance(random.below(30));
  const key = `collection/${BOUNDARIES[random.below(BOUNDARIES.length)]}`;
  const kind = random.below(4);
  try {
    const { shard, gid } = await admin.where(key);
    if (kind < 2) {
      await admin.move(shard, 3 - gid);
      note('moves');
    } else if (kind === 2) {
      await (layout === 'range' ? admin.splitAt(key) : admin.doubleShards({ from: 2 + 2 * random.below(2) }));
      note('splits');
    }
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    note('moves and splits refused, or ended by a fault');
  }
}

export async function play(seed: number, layout: Layout, note: World['note']): Promise<void> {
  using cluster = testCluster({ seed, layout, record: false, ...(layout === 'hash' && { shards: 2 }) });
  // A short timeout turns lost replies into unknown outcomes.
  const clients = [400, 10_000, 3_000].map((timeout) => cluster.client({ timeout }));
  const operator = cluster.client({ timeout: 3_000 });
  const random = new Prng(seed);
  const world = { cluster, random, clients, note };
  const trials = [
    new Trial(world, { name: 'issues', isPartitioned: true }, seed % 2 === 0 ? MANY : FEW),
    new Trial(world, { name: 'users', isPartitioned: false }, seed % 2 === 0 ? FEW : MANY),
  ];
  await cluster.run(
    async () => {
      await operator.count();
      if (layout === 'range') await operator.admin.splitAt('collection/all/users/record/');
      for (const trial of trials) await trial.start();
      for (let round = 0; round < ROUNDS; round++)
        await Promise.all([
          ...trials.map((trial) => trial.round()),
          disturb(world),
          reshape(world, operator, layout),
          cluster
            .advance(random.below(80))
            .then(() => audit(trials, () => readSnapshot(operator)))
            .then(() => note('audits during the run'), tolerate),
        ]);
      for (const trial of trials) await trial.finish();
      for (const ready of await audit(trials, () => readInTransaction(operator)))
        assert.deepEqual(ready.sort(), Object.keys(INDEXES).sort());
    },
    { withinMs: 300_000 },
  );
  cluster.check();
  for (const trial of trials) trial.checkHistory();
}
