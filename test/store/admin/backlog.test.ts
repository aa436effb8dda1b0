import { expect, test, vi } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';

test.each([
  ['isBacklogFull', 'receives new writes only'],
  ['isBacklogLarge', 'cannot serve as a leader'],
])('the cluster is degraded while a store reports %s', async (condition, effect) => {
  const cluster = new ClusterFixture().bootstrap();
  cluster.join([1, 's1', 's2', 's3']);
  cluster.settled();
  const { host } = cluster.store('s3').node;
  const stats = { ...host.stats(), [condition]: true };
  vi.spyOn(host, 'stats').mockReturnValue(stats);
  await cluster.drive(async () => {
    const { health, problems } = await (await cluster.connect()).admin.status();
    expect([health, problems[0]?.what]).toEqual([
      'degraded',
      expect.stringContaining(`s3 is too far behind, and ${effect}`),
    ]);
  });
});
