// @module-tag release
import { connect } from '@flotilla/client';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { Appenders } from '../../support/process/appenders.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { Proxies } from '../../support/process/proxies.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

// The controller starts on s1 to s3, two of which share a region. No leader can hold a lease across regions.
const regions = { s1: 'eu', s2: 'eu', s3: 'us', s4: 'ap' };
const ROUND_TRIP_MS = 150;
const proxies = new Proxies();

afterAll(async () => {
  proxies.close();
  await endAll();
  removeDirectories();
});

test('three distant regions obey a policy, move a shard and lose nothing with the leader region', async () => {
  for (const [from, here] of Object.entries(regions)) {
    for (const [to, there] of Object.entries(regions))
      if (here !== there) proxies.delay(from, to, ROUND_TRIP_MS / 2);
  }
  const cluster = await Cluster.bootstrap({ stores: 4, shards: 2, proxies, regions });
  const db = await connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  onTestFinished(() => db.close());
  const run = async (line: string): Promise<string> => {
    const { code, out, err } = await cluster.run(line.split(' '));
    expect(code, err).toBe(0);
    return out;
  };
  await until('all regions', async () => {
    const { stores } = await db.admin.config();
    return stores.filter(({ region }) => region !== undefined).length === 4 || undefined;
  });

  const policy = 'placement --survive region --leader-region eu';
  expect(await run(`${policy} --plan`)).toContain(
    'plan: group 0 moves from s1, s2, s3 to s1, s3, s4: losing region eu (s1, s2) would leave no quorum',
  );
  expect(await run('placement')).toContain('default placement: no constraints');
  expect(await run(policy)).toMatch(/\nthe policy is met$/);
  expect(await cluster.run(['join', '1=s1,s2,s3'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('losing region eu'),
  });
  await run('join 1 --wait');
  expect(await run('placement 1')).toContain('s2 (eu), s3 (us), s4 (ap)');

  const appenders = new Appenders(db, { writers: 4, keys: ['a', 'b', 'c', 'd', 'e', 'f'] });
  await appenders.more(12);
  expect(appenders.slowestMs).toBeGreaterThan(0.9 * ROUND_TRIP_MS);
  await run('join 2 --wait');
  expect((await db.admin.config()).shards.map(({ owner }) => owner).sort()).toEqual([1, 2]);
  await until('leaders in eu', async () => {
    const { groups } = await db.admin.status();
    return groups.every(({ leader }) => leader === 's1' || leader === 's2') || undefined;
  });
  expect((await cluster.run(['status'])).out).toMatch(/^s4 .* ap$/m);

  await cluster.kill('s1', 's2');
  await appenders.more(24);
  await appenders.stop();
  expect([...appenders.refusals]).toEqual([]);
  expect(await appenders.check()).toEqual([]);
  expect(await run('placement --leader-region us')).toBe('default placement: survive a region; leader in us');
});
