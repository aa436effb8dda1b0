import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../support/process/cluster.ts';
import { until } from '../support/process/waits.ts';
import type { Context } from './context.ts';

const regions = { s1: 'eu', s2: 'eu', s3: 'eu', s4: 'us' };
const byLayout = {
  hash: { prefix: '{eu}/', shards: 4, split: 'shards double --from 4' },
  range: { prefix: 'eu/', shards: 1, split: 'shards split --at eu/m' },
};

/** Uses a separate cluster, because the main one has no regions and offloads all keys. */
export async function placedPrefix({ deployment }: Context): Promise<void> {
  const { prefix, shards, split } = byLayout[deployment.layout];
  const port = Number(deployment.separateAddress(0).split(':')[1]);
  const cluster = await Cluster.bootstrap({
    binary: deployment.binary(),
    port,
    stores: 4,
    shards,
    args: ['--layout', deployment.layout],
    regions,
  });
  const run = (line: string): Promise<string> =>
    deployment.flotilla(...line.split(' '), '--endpoints', cluster.endpoints.join());
  const dest = join(cluster.directory, 'backups');
  try {
    await using db = await deployment.clientModule.connect({ endpoints: cluster.endpoints });
    await until(
      'all regions',
      async () => (await db.admin.config()).stores.filter(({ region }) => region).length === 4 || undefined,
    );
    await run('join 1=s2,s3,s4 --wait');
    const steps = [
      'placement 2 --regions eu',
      'join 2',
      `placement --prefix ${prefix} --regions eu`,
      split,
      'scale',
    ];
    for (const [at, line] of steps.entries()) {
      const [{ value }] = await Promise.all([db.increment(`${prefix}steps`), run(line)]);
      assert.equal(Number(value), at + 1);
    }
    const [placed] = (await db.admin.placedPrefixes()).prefixes;
    assert.deepEqual([placed?.groups, placed?.obstacle], [[2], undefined]);
    await assert.rejects(db.admin.setLearners(2, ['s4']), /must stay in eu/);
    await run(`backup create ${dest}`);
    await run(`placement --prefix ${prefix} --clear`);
    await db.delete(`${prefix}steps`);
    await assert.rejects(run(`restore ${dest} --prefix ${prefix}`), /--skip-placement/);
    await run(`restore ${dest} --prefix ${prefix} --skip-placement`);
    await run('leave 2 --wait');
    assert.equal((await db.get(`${prefix}steps`))?.text(), String(steps.length));
  } finally {
    await cluster.stop();
    rmSync(cluster.directory, { recursive: true });
  }
}
