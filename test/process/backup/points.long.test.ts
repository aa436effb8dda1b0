import { Prng } from '@flotilla/base';
import { connect, type Db } from '@flotilla/client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { openDataset, verifyDataset } from '../../compat/upgrade/dataset.ts';
import { nextPoint, startArchiver, timesOf } from '../../support/process/archiver.ts';
import { Bank } from '../../support/process/bank.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, testedBinary } from '../../support/process/running.ts';
import { hasS3Server, startS3Server } from '../../support/process/s3-server.ts';
import { Server } from '../../support/process/server.ts';
import { TierData } from '../../support/process/tier-data.ts';
import { health, pause, until } from '../../support/process/waits.ts';
import { firstSeed } from '../../support/seeds.ts';

// Follows real stores to an S3 server, or to a directory if none is installed. The seed selects the victims, but not the exact
// moments at which they are killed.

vi.setConfig({ testTimeout: 1_800_000, hookTimeout: 120_000 });

const POINTS = Number(process.env.FLOTILLA_POINTS ?? 100);
const SHARDS = 8;
const PAIRS = [0, 1, 2, 3];
const random = new Prng(firstSeed);

beforeAll(async () => {
  if (hasS3Server)
    for (const [name, value] of Object.entries(await startS3Server('points'))) vi.stubEnv(name, value);
});
afterAll(async () => {
  await endAll();
  removeDirectories();
  vi.unstubAllEnvs();
});

async function startFollowed(name: string, flags: readonly string[]) {
  const dest = hasS3Server ? `s3://points/${name}` : temporaryDirectory();
  const cluster = await Cluster.bootstrap({ stores: 3, shards: SHARDS });
  await cluster.json(['join', '1', '2', '--wait']);
  const args = ['backup', 'follow', dest, '--json', '--endpoints', cluster.endpoints.join(), ...flags];
  const archiver = new Server({ id: 'archiver', binary: testedBinary, args });
  await startArchiver(archiver);
  return { dest, cluster, archiver };
}

async function withRestored(dest: string, at: string, check: (db: Db) => Promise<void>): Promise<void> {
  const cluster = await Cluster.bootstrap({ stores: 1, shards: SHARDS });
  {
    await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    await db.admin.join({ 1: cluster.ids });
    await cluster.json(['restore', dest, '--at', at]);
    await check(db);
  }
  await cluster.kill(...cluster.ids);
}

test('points keep sums and order through moves, expiry, cold values and kill -9', async () => {
  const { dest, cluster, archiver } = await startFollowed('faults', [
    '--every',
    '500ms',
    '--full-every',
    '30s',
  ]);
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  const cold = new TierData(400_000);
  await cold.load(db);
  await cluster.json(['tier', 'init', temporaryDirectory()]);
  await cluster.json(['tier', 'set', 'cold/', '--after', '0s']);
  await cluster.json(['tier', 'run', '--wait']);
  expect((await db.admin.tierStatus()).groups.some(({ coldBytes }) => coldBytes > 0)).toBe(true);
  const bank = await Bank.open(db, { accounts: 100, pauseMs: 100 });
  const since = Date.now();
  bank.start(4);

  const times = (): number[] => timesOf(archiver, 'point').filter((time) => time > since);
  const repeat = async (pauseMs: number, work: (round: number) => Promise<unknown>): Promise<number> => {
    let round = 0;
    for (; times().length < POINTS; await pause(random.below(2 * pauseMs))) await work(++round);
    return round;
  };
  /** When each cause was sent, and when its effect was acknowledged. */
  const history = PAIRS.map((): { sentAt: number; doneAt: number }[] => []);
  const [moves, storeKills, archiverKills] = await Promise.all([
    repeat(2_000, (round) => {
      const gid = `${2 + Math.ceil(round / 2)}`;
      const change = round % 2 === 1 ? ['join', gid, '--stores', cluster.ids.join()] : ['leave', gid];
      return cluster.json([...change, '--wait', '--timeout', '2m']);
    }),
    repeat(7_000, async () => {
      await cluster.kill(cluster.ids[random.below(3)] as string);
      await cluster.revive(...cluster.down);
      await health(cluster, 'Healthy');
    }),
    repeat(7_000, async () => {
      await archiver.stop('SIGKILL');
      await startArchiver(archiver);
    }),
    repeat(200, (round) => db.put(`expiring/${round}`, 'x', { ttl: 1_000 })),
    ...PAIRS.map((pair) =>
      repeat(100, async (round) => {
        const sentAt = Date.now();
        await db.put(`cause/${pair}`, `${round}`);
        await db.put(`effect/${pair}`, `${round}`);
        history[pair]?.push({ sentAt, doneAt: Date.now() });
      }),
    ),
  ]);
  await bank.stop();
  await archiver.stop();
  const periods = (await cluster.json(['backup', 'list', dest])).filter((line) => 'period' in line);
  expect(periods).toMatchObject([{ period: 'recoverable' }]);
  await cluster.stop();

  for (const time of times().slice(0, POINTS)) {
    const at = new Date(time).toISOString();
    await withRestored(dest, at, async (restored) => {
      expect(await bank.total(restored), at).toBe(bank.openingTotal);
      expect(await bank.check(restored, []), at).toEqual([]);
      await cold.verify(restored);
      for (const [pair, writes] of history.entries()) {
        const records = await restored.getMany([`cause/${pair}`, `effect/${pair}`]);
        const [cause = 0, effect = 0] = records.map((record) => Number(record?.text() ?? 0));
        expect([0, 1], at).toContain(cause - effect);
        expect(effect, at).toBeGreaterThanOrEqual(writes.filter(({ doneAt }) => doneAt < time).length);
        expect(cause, at).toBeLessThanOrEqual(writes.filter(({ sentAt }) => sentAt <= time).length);
      }
    });
  }
  console.log(
    `${POINTS} points of ${timesOf(archiver, 'created').length} backups restored from ${dest}; ${bank.acknowledged().length} transfers, ` +
      `${moves} joins and leaves, ${storeKills} kills of stores and ${archiverKills} of the archiver`,
  );
});

test('one command restores deleted records, and the loss of all stores costs at most 20 s', async () => {
  const { dest, cluster, archiver } = await startFollowed('mistake', []);
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  const dataset = openDataset();
  const prefix = 'package/';
  await db.putMany(
    [...dataset.records].map(([key, value]) => [key, JSON.stringify(value)] as const),
    { ttl: 3_600_000 },
  );
  // A dump of the live cluster only estimates these times.
  const expiries = async (): Promise<Map<string, number>> => {
    const time = await nextPoint(archiver, () => db.put('clock', '0'));
    const lines = (await cluster.run(['dump', prefix, '--from-backup', dest, '--at', time])).out
      .split('\n')
      .map((line) => JSON.parse(line));
    return new Map(lines.map(({ key, expiresAt }) => [key, new Date(expiresAt).getTime()]));
  };
  const before = await expiries();
  expect([...before.values()].filter((time) => time > Date.now())).toHaveLength(dataset.records.size);
  await pause(60_000);
  const at = new Date().toISOString();
  await nextPoint(archiver, () => db.deleteRange({ prefix }));
  expect(await db.count({ prefix })).toBe(0);

  const watch = db.watch({ prefix });
  await watch.ready;
  await cluster.json(['restore', dest, '--prefix', prefix, '--at', at]);
  const missing = new Set(dataset.records.keys());
  for await (const { type, key } of watch) {
    expect(type === 'put' && missing.delete(key), key).toBe(true);
    if (missing.size === 0) break;
  }
  await verifyDataset(db, dataset);
  const after = await expiries();
  expect([...before].find(([key, time]) => after.get(key) !== time)).toBeUndefined();

  // The stores die shortly before a point is due, which is the worst moment.
  const lastPoint = Date.parse(await nextPoint(archiver, () => db.put('clock', '0')));
  await until('two more intervals', async () => {
    await db.put('clock', `${Date.now()}`);
    return Date.now() > lastPoint + 19_500 || undefined;
  });
  const lostAt = Date.now();
  await cluster.kill(...cluster.ids);
  await archiver.stop();
  await withRestored(dest, 'latest', async (restored) => {
    const lostMs = lostAt - Number((await restored.get('clock'))?.text());
    expect(lostMs).toBeLessThanOrEqual(20_000);
    console.log(`${dataset.records.size} records restored; ${lostMs} ms of writes lost with all stores`);
  });
});
