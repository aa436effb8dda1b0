// @module-tag release
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { health, pause } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

const DELAY_MS = 1_000;

test('a killed store is replaced once maintenance mode ends, and the reason is listed', async () => {
  const cluster = await Cluster.bootstrap({ stores: 4, shards: 4 });
  const run = async (line: string): Promise<string> => {
    const { code, out, err } = await cluster.run([...line.split(' '), '--timeout', '30s']);
    expect(code, err).toBe(0);
    return out;
  };
  await run('join 1 --stores s1,s2,s3 --wait');
  await run('put a kept');
  await run('maintenance on');
  await run(`policy --replace-after ${DELAY_MS}ms`);
  await cluster.kill('s3');
  await health(cluster, 'Degraded');
  // Only the absence of a repair can show that it is suspended.
  await pause(2 * DELAY_MS);
  expect(await run('actions')).not.toContain('self-repair');

  await run('maintenance off');
  await health(cluster, 'Healthy');
  const listed = await run('actions');
  for (const group of ['the controller group', 'group 1'])
    expect(listed).toContain(`replace s3 by s4 in ${group}, because store s3 was down for `);
  expect(await run('doctor')).toContain('flotilla forget s3');
  await run('forget s3');

  await cluster.kill('s1');
  expect(await run('get a')).toBe('kept');
  expect(await run('replicas 0')).toBe('group 0 runs on s1, s2, s4');
});
