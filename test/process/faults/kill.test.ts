// @module-tag release
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { Appenders } from '../../support/process/appenders.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { health } from '../../support/process/waits.ts';

// No acknowledged write is lost, duplicated or reordered when stores crash.

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('every acknowledged append survives kill -9 of each store in turn and of all at once', async () => {
  const cluster = await Cluster.start();
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  const keys = Array.from({ length: 64 }, (_, at) => `append/${at}`);
  const appenders = new Appenders(db, { writers: 8, keys });
  await appenders.more(500);

  for (const id of cluster.ids) {
    await cluster.kill(id);
    // The other two stores form a quorum.
    await appenders.more(500);
    await cluster.revive(id);
    await appenders.more(500);
  }
  await cluster.kill(...cluster.ids);
  await cluster.revive(...cluster.ids);
  await appenders.more(500);
  await appenders.stop();

  expect(await appenders.check()).toEqual([]);
  // Each outage is shorter than the deadline, so clients see no errors.
  expect([...appenders.refusals]).toEqual([]);
  expect(appenders.acknowledged).toBeGreaterThan(4_000);
  expect(await health(cluster, 'Healthy')).toMatch(/^Healthy: 3 stores up/);
});
