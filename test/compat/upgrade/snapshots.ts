import assert from 'node:assert/strict';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import type { Cluster } from '../../support/process/cluster.ts';
import { bootstrap, clientOf, storeBinary, untilHealthy } from './mixed-versions.ts';
import { placeLeaders } from './operations.ts';

export const SNAPSHOTS_SINCE = '0.7.0';

/** A leader of an earlier release makes an opening fail at once. Its followers do not matter. */
export async function openSnapshotsDuringUpgrade(cluster: Cluster, release: Checkout): Promise<void> {
  await bootstrap(cluster, release);
  await using db = await clientOf(cluster, workingTree);
  const keys = Array.from({ length: 50 }, (_, at) => `key/${at}`);
  await db.putMany(keys.map((key) => [key, 'old']));
  const refusal = { code: 'FLOTILLA_UNSUPPORTED', message: /upgrade all stores/ };
  await assert.rejects(db.snapshot({ prefix: 'key/' }), refusal);

  await cluster.store('s1').stop();
  await cluster.store('s1').start(storeBinary(workingTree));
  await untilHealthy(cluster, workingTree);
  await placeLeaders(db, ['s1', 's1', 's2']);
  await assert.rejects(db.snapshot({ prefix: 'key/' }), refusal);

  await placeLeaders(db, ['s1', 's1', 's1']);
  await using snapshot = await db.snapshot({ prefix: 'key/' });
  await placeLeaders(db, ['s2', 's2', 's2']);
  await db.putMany(keys.map((key) => [key, 'new']));
  const values = await Array.fromAsync(snapshot.scan(), (record) => record.text());
  assert.deepEqual(
    values,
    keys.map(() => 'old'),
  );
}
