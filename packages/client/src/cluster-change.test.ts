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
  for (const call of [() => db.get('k'), () => db.put('k', 'w'), () => db.admin.status()]) {
    expect(await harness.failureOf(call())).toMatchObject({
      code: 'FLOTILLA_CLUSTER_MISMATCH',
      retry: 'never',
    });
  }
  expect(time.monoMs() - startedAt).toBeLessThan(1_000);
});
