// @module-tag release
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { health } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('a read replica is added, serves stale reads without the voters, and is removed', async () => {
  const cluster = await Cluster.bootstrap({ stores: 4, shards: 4, regions: { s4: 'edge' } });
  const run = async (line: string): Promise<string> => {
    const { code, out, err } = await cluster.run([...line.split(' '), '--timeout', '30s']);
    expect(code, err).toBe(0);
    return out;
  };
  await run('join 1 --stores s1,s2,s3 --wait');
  await run('put a kept');
  expect(await run('replicas 1 --learners s4 --plan')).toMatch(/plan: add s4: .* clients in edge/);
  expect(await run('replicas 1 --learners s4')).toContain('s1, s2, s3, with read replicas on s4');
  await health(cluster, 'Healthy');
  expect(await run('status')).toContain('s4 read replica (');
  expect((await cluster.run(['get', 'a', '--region', 'a b'])).err).toContain('region must be');

  await cluster.kill('s1', 's2', 's3');
  expect(await run('get a --region edge --read stale=10m')).toBe('kept');
  const tooOld = await cluster.run('get a --region edge --read stale=1ms --timeout 2s'.split(' '));
  expect(tooOld.err).toContain('ms behind');

  await cluster.revive('s1', 's2', 's3');
  await run('replicas 1 --learners none');
  await cluster.store('s4').line(/replica-removed/);
});
