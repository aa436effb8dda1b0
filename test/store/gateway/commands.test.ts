import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { GatewayFixture } from '../../support/store/gateway.ts';

function start(): ClusterFixture {
  const cluster = new ClusterFixture({ count: 3, shardCount: 4 });
  cluster.bootstrap();
  cluster.until(() => cluster.config.stores.length === cluster.stores.length);
  cluster.join([1, 's1', 's2', 's3'], [2, 's1', 's2', 's3']);
  cluster.settled();
  cluster.dismissClient();
  return cluster;
}

test('a flush never deletes the keys of native clients', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    await db.put('orders/1', 'x');
    const refused = expect.stringMatching(/^-ERR database 0 also has the keys of native clients/);
    const plain = new GatewayFixture(db);
    expect(await plain.send('FLUSHDB; SELECT 1; SET k 1; FLUSHALL; DBSIZE; FLUSHDB')).toEqual([
      refused,
      '+OK',
      '+OK',
      refused,
      1,
      '+OK',
    ]);
    const confined = new GatewayFixture(db, undefined, 'redis/');
    expect(await confined.send('SET k 1; SELECT 1; SET k 1; SELECT 0; FLUSHDB; DBSIZE')).toContain(0);
    expect(await db.count()).toBe(2);
    await confined.send('FLUSHALL');
    expect(await Array.fromAsync(db.keys(), ({ key }) => key)).toEqual(['orders/1']);
  }));
