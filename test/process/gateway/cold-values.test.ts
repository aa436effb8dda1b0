// @module-tag release
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { startGateway } from '../../support/process/redis.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';
import { RespClient } from './resp-client.ts';

// test/store/tiering/outage.integration.test.ts has the commands other than scripts.

const VALUE = 'v'.repeat(300);

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('a script fetches only the cold values that it reads', async () => {
  const cluster = await Cluster.start({ stores: 1, args: ['--shards', '4'] });
  const destination = join(temporaryDirectory(), 'cold');
  const { port } = await startGateway(cluster.endpoints, '--timeout', '3s', '--script-timeout', '1s');
  using client = new RespClient(port);
  const keys = ['a', 'b', 'c', 'd', 'e'];
  await client.call(['MSET', ...keys.flatMap((key) => [key, VALUE])]);
  for (const args of [['init', destination], ['set', '', '--after', '0s'], ['run']])
    await cluster.json(['tier', ...args]);
  await until('the offload', async () => {
    const [status] = await cluster.json(['tier', 'status']);
    return status?.coldBytes === keys.length * VALUE.length || undefined;
  });
  const run = (source: string, ...declared: string[]) =>
    client.call(['EVAL', source, String(declared.length), ...declared]);
  const append = "redis.call('incr', 'n'); return redis.call('append', KEYS[1], redis.call('get', 'd'))";

  renameSync(destination, `${destination}.away`);
  expect(await run("return redis.call('strlen', KEYS[1]) + redis.call('del', KEYS[2], 'c')", 'a', 'b')).toBe(
    ':302',
  );
  expect(await run(append, 'a')).toMatch(/^-TRYAGAIN .*has not arrived from the object store/);
  renameSync(`${destination}.away`, destination);
  expect([await run(append, 'a'), await client.call('GET n')]).toEqual([':600', '$1']);
  // The first run sees an empty value, and never ends.
  expect(await run("local v = redis.call('get', 'e'); while #v < 1000 do v = v .. v end; return #v")).toBe(
    ':1200',
  );
});
