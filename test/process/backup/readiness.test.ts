import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('the archiver is ready once it has written a backup or continues one', async () => {
  const cluster = await Cluster.bootstrap({ stores: 1, shards: 1 });
  const address = `127.0.0.1:${await freePorts(1)}`;
  const args = ['backup', 'follow', temporaryDirectory(), '--every', '200ms'];
  const env = { FLOTILLA_ENDPOINTS: cluster.endpoints.join(), FLOTILLA_READINESS_ADDRESS: address };
  const readiness = async (): Promise<number> => (await fetch(`http://${address}/readyz`)).status;

  const first = new Running(args, { env });
  await first.line(/no group serves shard 0/);
  expect(await readiness()).toBe(503);
  expect(await cluster.run(['join', '1', '--stores', 's1'])).toMatchObject({ code: 0 });
  await first.line(/created full backup/);
  expect(await readiness()).toBe(200);
  expect(await first.stop()).toMatchObject({ code: 0 });

  await new Running(args, { env }).line(/continuing the restore points/);
  expect(await readiness()).toBe(200);
});
