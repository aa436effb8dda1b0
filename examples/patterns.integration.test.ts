import { testCluster } from '@flotilla/testkit';
import { expect, test, vi } from 'vitest';
import {
  announce,
  consumeOrders,
  eachPage,
  logChanges,
  logTransitions,
  move,
  openConfig,
  placeOrder,
  publish,
  withdraw,
} from './patterns.ts';

test('concurrent withdrawals never overdraw an account', async () => {
  using cluster = testCluster({ seed: 5 });
  const people = ['anna', 'bert', 'cleo'].map((name) => cluster.client({ name, timeout: 30_000 }));
  await cluster.run(async () => {
    const [db] = people;
    await db?.put('account', '1000');
    const storm = cluster.storm(3_000);
    const drawn = await Promise.all(
      people.flatMap((each) => [300, 200].map((cents) => withdraw(each, 'account', cents))),
    );
    await storm;
    // The withdrawals total 1,500, so at least one fails in any order.
    expect(drawn).toContain(false);
    expect(Number((await db?.get('account'))?.text())).toBeGreaterThanOrEqual(0);
  });
  cluster.check();
});

test('concurrent moves never overdraw an account or lose money', async () => {
  using cluster = testCluster({ seed: 6 });
  const db = cluster.client();
  await cluster.run(async () => {
    await db.put('account/a', '1000');
    const moved = await Promise.all([1, 2, 3].map(() => move(db, 'a', 'b', 400)));
    expect(moved.sort()).toEqual([false, true, true]);
    expect((await db.getMany(['account/a', 'account/b'])).map((record) => record?.text())).toEqual([
      '200',
      '800',
    ]);
  });
});

test('reports are built one at a time', async () => {
  using cluster = testCluster({ seed: 6 });
  const db = cluster.client();
  const steps: string[] = [];
  const build = async () => {
    steps.push('begin');
    await cluster.advance(15_000);
    return `${steps.push('end')}`;
  };
  await cluster.run(async () => {
    await Promise.all([publish(db, build), publish(db, build)]);
    expect([steps, (await db.get('report'))?.text()]).toEqual([['begin', 'end', 'begin', 'end'], '4']);
  });
});

test('a service announces itself again after its record was removed', async () => {
  using cluster = testCluster({ shards: 4 });
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  using log = vi.spyOn(console, 'log').mockImplementation(() => {});
  const db = cluster.client();
  await cluster.run(async () => {
    await using service = await announce(db, 'web-1', '10.0.0.1');
    await db.delete('services/web-1');
    await cluster.advance(4_000);
    expect((await db.get('services/web-1'))?.text()).toBe('10.0.0.1');
    expect(warn).toHaveBeenCalledOnce();
    expect(log).toHaveBeenCalledWith(`registered again, with token ${service.token}`);
  });
});

test('pages hold every record once, in the order of the keys', async () => {
  using cluster = testCluster({ seed: 7 });
  const db = cluster.client();
  await cluster.run(async () => {
    await Promise.all(Array.from({ length: 25 }, (_, at) => db.put(`user:${10 + at}`, `${at}`)));
    const pages: string[][] = [];
    await eachPage(db, 'user:', 10, (page) => pages.push(page.map(({ key }) => key)));
    expect(pages.map((page) => page.length)).toEqual([10, 10, 5]);
    expect(pages.flat()).toEqual(Array.from({ length: 25 }, (_, at) => `user:${10 + at}`));
  });
  cluster.check();
});

test('an order is placed once, through faults, and its number cannot be used again', async () => {
  using cluster = testCluster({ seed: 8 });
  const db = cluster.client({ timeout: 60_000 });
  await cluster.run(async () => {
    const storm = cluster.storm(2_000);
    await placeOrder(db, '17', 'two chairs');
    await storm;
    await expect(placeOrder(db, '17', 'a table')).rejects.toThrow('expected to be absent');
    expect((await db.get('order/17'))?.text()).toBe('two chairs');
  });
  cluster.check();
});

test('a consumer that fails continues with the order that it had not handled', async () => {
  using cluster = testCluster({ seed: 6 });
  const db = cluster.client();
  const seen: string[] = [];
  const failAtSecond = async ({ key }: { key: string }) => {
    if (seen.push(key) === 2) throw new Error('stopped');
  };
  await cluster.run(async () => {
    const first = consumeOrders(db, failAtSecond).catch(String);
    await cluster.advance(1_000);
    for (const key of ['orders/1', 'orders/2', 'orders/3']) {
      await db.put(key, 'new');
      await cluster.advance(1_000);
    }
    expect(await first).toBe('Error: stopped');
    expect(seen.splice(0)).toEqual(['orders/1', 'orders/2']);
    const second = consumeOrders(db, async (event) => void seen.push(event.key)).catch(String);
    await cluster.advance(1_000);
    await db.close();
    await second;
    expect(seen.sort()).toEqual(['orders/2', 'orders/3']);
  });
});

test('a watch and a mirror both print a changed setting', async () => {
  using cluster = testCluster({ seed: 6 });
  using log = vi.spyOn(console, 'log').mockImplementation(() => {});
  const db = cluster.client();
  const stop = new AbortController();
  await cluster.run(async () => {
    await db.put('config/mode', 'slow');
    using config = await openConfig(db);
    const logging = logChanges(db, stop.signal).catch((error) => error.code);
    await cluster.advance(1_000);
    const { version } = await db.put('config/mode', 'fast');
    await cluster.advance(1_000);
    stop.abort();
    expect(await logging).toBe('FLOTILLA_ABORTED');
    expect(config.get('config/mode')?.text()).toBe('fast');
    expect(log.mock.calls.sort()).toEqual([
      ['config/mode', 'slow', 'fast'],
      ['put', 'config/mode', version],
      ['slow'],
    ]);
  });
});

test('a watch with previous values prints both states of a job', async () => {
  using cluster = testCluster({ seed: 6 });
  using log = vi.spyOn(console, 'log').mockImplementation(() => {});
  const db = cluster.client();
  const stop = new AbortController();
  await cluster.run(async () => {
    await db.put('jobs/1', 'queued');
    const logging = logTransitions(db, stop.signal).catch((error) => error.code);
    await cluster.advance(500);
    await db.put('jobs/1', 'running');
    await cluster.advance(100);
    stop.abort();
    expect([await logging, log.mock.calls]).toEqual(['FLOTILLA_ABORTED', [['jobs/1', 'queued', 'running']]]);
  });
});
