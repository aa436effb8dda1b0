import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../support/process/cluster.ts';
import { removeDirectories } from '../support/process/resources.ts';
import { endAll } from '../support/process/running.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('three store processes keep acknowledged writes through a restart and the loss of one store', async () => {
  const first = await Cluster.start();
  expect(await first.spawn(['put', 'before', 'one'])).toMatchObject({ code: 0 });
  await first.stop();

  const cluster = await Cluster.start({ directory: first.directory, port: first.port });
  process.kill(cluster.store('s1').pid, 'SIGKILL');
  expect(await cluster.run(['put', 'after', 'two'])).toMatchObject({ code: 0 });
  expect(await cluster.run(['get', 'before'])).toMatchObject({ code: 0, out: 'one' });
  expect(await cluster.run(['get', 'after'])).toMatchObject({ code: 0, out: 'two' });
});
