import { expect, test } from 'vitest';
import { FacadeHarness } from './testing/facade-harness.ts';

test('calls fail at once and for good while another cluster answers at every endpoint', async () => {
  const harness = new FacadeHarness();
  const { cluster, time } = harness;
  const db = await harness.connect();
  await harness.run(db.put('k', 'v'));
  const restartAs = (clusterId: string) => {
    cluster.clusterId = clusterId;
    for (const store of cluster.stores.values()) {
      store.stop();
      store.start();
    }
  };
  restartAs('another');
  const startedAt = time.monoMs();
  for (const call of [
    () => db.get('k'),
    () => db.put('k', 'w'),
    () => db.admin.status(),
    () => db.atomic({ writes: [{ type: 'delete', key: 'k' }] }),
  ]) {
    expect(await harness.failureOf(call())).toMatchObject({
      code: 'FLOTILLA_CLUSTER_MISMATCH',
      retry: 'never',
    });
  }
  expect(time.monoMs() - startedAt).toBeLessThan(1_000);
});

test('a client fails over to the known stores if another cluster takes its only endpoint', async () => {
  const harness = new FacadeHarness();
  const db = await harness.connect(['s3.test:1']);
  const taken = harness.cluster.store('s3');
  taken.stop();
  taken.refusal = { code: 'wrong-cluster', message: 'this is another cluster' };
  taken.start();
  for (const shard of [0, 1]) await harness.run(db.put(harness.cluster.keyIn(shard), 'v'));
  expect(await harness.run(db.count())).toBe(2);
});
