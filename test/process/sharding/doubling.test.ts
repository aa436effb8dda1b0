// @module-tag release
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { Bank } from '../../support/process/bank.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, flotilla } from '../../support/process/running.ts';
import { leaderOf, settled } from '../../support/process/shards.ts';
import { until } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('the bank and a watch stay exact through a doubling with kill -9', async () => {
  const cluster = await Cluster.bootstrap({ stores: 3, shards: 8 });
  const command = async (line: string): Promise<string> => {
    const { code, out, err } = await cluster.run(line.split(' '));
    expect(code, `${line}: ${err}${out}`).toBe(0);
    return out;
  };
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await db.admin.join({ 1: cluster.ids, 2: cluster.ids });
  await settled(db);
  await db.putMany(
    Array.from({ length: 1_024 }, (_, at) => [`filler/${at}`, new Uint8Array(4_096)] as const),
  );
  const bank = await Bank.open(db, { accounts: 24 });
  const audit = async (): Promise<void> => {
    await bank.more(30);
    expect(await bank.total()).toBe(bank.openingTotal);
  };
  const watch = db.watch({ prefix: 'bank/receipt/' });
  await watch.ready;
  const watched: string[] = [];
  const watching = Array.fromAsync(watch, ({ key }) => watched.push(key)).catch((error: unknown) => error);
  bank.start(4);

  expect(await command('shards double --plan')).toContain('splits 8 shards into 16');
  // The filler and the rate limit keep the doubling open until the stores have been killed.
  await command('policy --move-rate 500KB');
  await command('shards double --no-wait');
  await until('the first split', async () => (await db.admin.status()).splitShards || undefined);
  await command('policy --move-rate 1KB');
  for (const victims of [[await leaderOf(db, 1)], cluster.ids]) {
    expect((await cluster.run(['status'])).out).toContain('doubling to 16 shards');
    await cluster.kill(...victims);
    await cluster.revive(...victims);
    await audit();
  }
  await command('policy --move-rate unlimited');
  expect(await command('shards double --from 8')).toContain('has 16 shards');
  expect(await command('shards double --from 8')).toBe('the cluster already has 16 shards');

  // The stores restart with their original --shards, and the halves go to different groups.
  await cluster.kill(...cluster.ids);
  await cluster.revive(...cluster.ids);
  await db.admin.join({ 3: cluster.ids });
  await settled(db, 120_000);
  await audit();
  await bank.stop();
  expect(await bank.check()).toEqual([]);
  expect([...bank.refusals]).toEqual([]);
  const receipts = bank.acknowledged();
  const caughtUp = until('all events', () => watched.length >= receipts.length || undefined);
  expect(await Promise.race([caughtUp, watching])).toBe(true);
  expect(watched.toSorted()).toEqual(receipts.toSorted());
  expect(await db.count({ prefix: 'filler/' })).toBe(1_024);
  await command('verify');
  await cluster.terminate('s1');
  expect(await flotilla(['inspect', 'state', cluster.store('s1').data])).toMatchObject({ code: 0, err: '' });
});
