import { type Db, SnapshotLostError } from '@flotilla/client';
import { testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

// Reports that read snapshots, as described in docs/guide/transactions.md.

async function totalBalance(db: Db): Promise<number> {
  const snapshot = await db.snapshot({ prefix: 'balance/' });
  try {
    let total = 0;
    for await (const record of snapshot.scan()) total += Number(record.text());
    return total;
  } finally {
    await snapshot.close();
  }
}

async function averageRevenue(db: Db): Promise<number> {
  const orders = db.json<{ total: number }>('orders/');
  const customers = db.json<{ name: string }>('customers/');
  const snapshot = await db.snapshot({ prefixes: ['orders/', 'customers/'] });
  try {
    let revenue = 0;
    for await (const { value } of orders.at(snapshot).scan()) revenue += value.total;
    return revenue / (await customers.at(snapshot).count());
  } finally {
    await snapshot.close();
  }
}

async function repeatIfLost<T>(report: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await report();
    } catch (error) {
      if (!(error instanceof SnapshotLostError) || attempt === 3) throw error;
    }
  }
}

test('the reports sum balances and orders', async () => {
  const cluster = testCluster({ shards: 4 });
  const db = cluster.client();
  await cluster.run(async () => {
    await db.putMany({ 'balance/ada': '70', 'balance/bo': '30' });
    await db.putMany({ 'orders/1': '{"total":12}', 'orders/2': '{"total":8}' });
    await db.putMany({ 'customers/ada': '{"name":"Ada"}', 'customers/bo': '{"name":"Bo"}' });
    expect([await totalBalance(db), await averageRevenue(db)]).toEqual([100, 10]);
  });
});

test('a report starts again after a restart has lost its snapshot', async () => {
  const cluster = testCluster({ shards: 4 });
  const db = cluster.client();
  await cluster.run(async () => {
    await db.put('balance/ada', '70');
    let runs = 0;
    const count = await repeatIfLost(async () => {
      const snapshot = await db.snapshot({ prefix: 'balance/' });
      if (++runs === 1) cluster.restart(cluster.leaderOf('balance/ada') as string);
      return await snapshot.count().finally(() => snapshot.close());
    });
    expect([count, runs]).toEqual([1, 2]);
  });
});
