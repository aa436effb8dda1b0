import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { Appenders } from '../../support/process/appenders.ts';
import { Fleet } from '../../support/process/fleet.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { health } from '../../support/process/waits.ts';

// No acknowledged write is lost, duplicated or reordered when stores crash.

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('every acknowledged append survives kill -9 of each store in turn and of all at once', async () => {
  const fleet = await Fleet.around({ more: 0 });
  await using db = await connect({ endpoints: fleet.endpoints, timeoutMs: 30_000 });
  const keys = Array.from({ length: 64 }, (_, at) => `append/${at}`);
  const appenders = new Appenders(db, { writers: 8, keys });
  await appenders.more(500);

  for (const id of fleet.ids) {
    await fleet.kill(id);
    // The other two stores form a quorum.
    await appenders.more(500);
    await fleet.revive(id);
    await appenders.more(500);
  }
  await fleet.kill(...fleet.ids);
  await fleet.revive(...fleet.ids);
  await appenders.more(500);
  await appenders.stop();

  expect(await appenders.check()).toEqual([]);
  // Each outage is shorter than the deadline, so clients see no errors.
  expect([...appenders.refusals]).toEqual([]);
  expect(appenders.acknowledged).toBeGreaterThan(4_000);
  expect(await health(fleet, 'Healthy')).toMatch(/^Healthy: 3 stores up/);
});
