import assert from 'node:assert/strict';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { clientOf } from './mixed-versions.ts';

/** A release without the range layout is refused as a client and as a store, and reports the reason. */
export async function expectRefusedByRanges(release: Checkout): Promise<void> {
  const cluster = await Cluster.start({ stores: 1, args: ['--layout', 'range'] });
  const endpoints = cluster.endpoints.join();
  const reason = /key ranges needs protocol 3: update the client library/;
  await assert.rejects(clientOf(cluster, release), reason);
  assert.match((await release.run(['status', '--endpoints', endpoints])).err, reason);

  const args = [
    '--id',
    'old',
    '--listen',
    '127.0.0.1:0',
    '--data',
    temporaryDirectory(),
    '--join',
    endpoints,
  ];
  const store = release.spawn(['store', ...args]);
  await store.line(/"code":"wrong-format"/);
  await store.stop();
  await using db = await clientOf(cluster, workingTree);
  assert.equal((await db.admin.config()).stores.length, 1);
  await cluster.stop();
}
