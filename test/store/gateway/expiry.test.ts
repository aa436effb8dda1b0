import { afterEach, expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { GatewayFixture } from '../../support/store/gateway.ts';

vi.setConfig({ testTimeout: 60_000 });
afterEach(() => vi.restoreAllMocks());

/** The gateway's clock is `skewMs` ahead of the cluster's. */
function start(skewMs: number): ClusterFixture {
  const cluster = new ClusterFixture({ count: 3, shardCount: 4 });
  cluster.bootstrap();
  cluster.until(() => cluster.config.stores.length === cluster.stores.length);
  cluster.join([1, 's1', 's2', 's3'], [2, 's1', 's2', 's3']);
  cluster.settled();
  cluster.dismissClient();
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(cluster.time.wallMs()) + skewMs);
  return cluster;
}

test('an absolute expiry is kept to the millisecond', () =>
  start(40).drive(async (cluster) => {
    const db = await cluster.connect();
    const gateway = new GatewayFixture(db);
    const keys = ['a', 'b', 'c', 'd'] as const;
    const [a, b, c, d] = keys;
    const at = Date.now() + 5000;
    await gateway.send(`MSET ${b} 1 ${c} 1; SET old 1 PXAT ${at}`);
    await gateway.send(`PEXPIREAT ${b} ${at}`);
    await gateway.send(`GETEX ${c} PXAT ${at}; COPY old ${a}; RENAME old ${d}; INCR ${b}`);
    for (const key of keys) {
      expect(await gateway.send(`PEXPIRETIME ${key}`)).toEqual([at]);
      expect((await db.expiry(key))?.at).toBe(at);
    }
    expect(
      await gateway.send(`PEXPIREAT ${a} ${at} GT; PEXPIREAT ${a} ${at} LT; PEXPIREAT ${a} ${at + 1} GT`),
    ).toEqual([0, 0, 1]);
    await db.transaction(async (tx) => {
      for (const key of [a, b]) tx.put(key, '1', { ttl: at - Date.now(), alignTo: at + 7 });
      tx.increment(a);
      tx.put(b, '2', { keepTtl: true });
    });
    expect(await gateway.send(`PEXPIRETIME ${a}; PEXPIRETIME ${b}`)).toEqual([at + 7, at + 7]);
    cluster.run(5100);
    expect(await db.count()).toBe(0);
  }));

test.each([-3_600_000, 3_600_000])("with a skew of %i ms, an expiry follows the gateway's clock", (skewMs) =>
  start(skewMs).drive(async (cluster) => {
    const gateway = new GatewayFixture(await cluster.connect());
    const at = Date.now() + 5000;
    expect(await gateway.send(`SET k 1 PXAT ${at}`)).toEqual(['+OK']);
    expect(await gateway.send('PEXPIRETIME k; PTTL k')).toEqual([
      expect.closeTo(at, -2),
      expect.closeTo(5000, -2),
    ]);
  }),
);
