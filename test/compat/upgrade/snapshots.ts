import assert from 'node:assert/strict';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import type { Cluster } from '../../support/process/cluster.ts';
import { bootstrap, clientOf, storeBinary, untilHealthy } from './mixed-versions.ts';
import { placeLeaders } from './operations.ts';

export const SNAPSHOTS_SINCE = '0.7.0';

/** A store of an earlier release makes an opening fail at once. The same client succeeds after the upgrade, without finalization. */
export async function openSnapshotsDuringUpgrade(cluster: Cluster, release: Checkout): Promise<void> {
  await bootstrap(cluster, release);
  await using db = await clientOf(cluster, workingTree);
  const keys = Array.from({ length: 50 }, (_, at) => `key/${at}`);
  await db.putMany(keys.map((key) => [key, 'old']));
  const refusal = { code: 'FLOTILLA_UNSUPPORTED', message: /upgrade all stores/ };
  await assert.rejects(db.snapshot({ prefix: 'key/' }), refusal);

  const upgrade = async (id: string): Promise<void> => {
    await cluster.store(id).stop();
    await cluster.store(id).start(storeBinary(workingTree));
    await untilHealthy(cluster, workingTree);
  };
  await upgrade('s1');
  await placeLeaders(db, ['s1', 's1', 's2']);
  await assert.rejects(db.snapshot({ prefix: 'key/' }), refusal);

  for (const id of ['s2', 's3']) await upgrade(id);
  await using snapshot = await db.snapshot({ prefix: 'key/' });
  await db.putMany(keys.map((key) => [key, 'new']));
  const values = await Array.fromAsync(snapshot.scan(), (record) => record.text());
  assert.deepEqual(
    values,
    keys.map(() => 'old'),
  );
}
