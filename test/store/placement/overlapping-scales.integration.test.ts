import type { Db, ScaleOptions, ScalePlan } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { limits } from '@flotilla/wire';
import { expect, test } from 'vitest';

const receiversOf = ({ steps }: ScalePlan): string[] =>
  steps.flatMap((step) => {
    if (step.kind === 'join') return Object.values(step.groups).flat();
    return step.kind === 'replace' ? step.to : [];
  });

/** Starts a run that waits for the end of maintenance mode, and resolves once it holds the lease. */
async function blockedRun({ admin }: Db, options: ScaleOptions): Promise<{ ended: Promise<ScalePlan> }> {
  await admin.policy({ maintenance: true });
  const { promise: hasStarted, resolve } = Promise.withResolvers<unknown>();
  const ended = admin.scale({ ...options, onProgress: resolve });
  await hasStarted;
  return { ended };
}

async function durationMs(cluster: TestCluster, work: () => Promise<unknown>): Promise<number> {
  const startMs = cluster.now();
  await work();
  return cluster.now() - startMs;
}

test('overlapping runs all finish, and none fills a store that an earlier one empties', async () => {
  using cluster = testCluster({ stores: 6, groups: 6, shards: 6 });
  await cluster.run(
    async () => {
      const { admin } = cluster.client();
      const first = await blockedRun(cluster.client(), { without: ['s4'] });
      const obstacles = new Set<string | undefined>();
      const later = [['s5'], ['s6'], []].map((without) =>
        cluster.client().admin.scale({ without, onProgress: ({ obstacle }) => obstacles.add(obstacle) }),
      );
      await expect(admin.scale({ without: ['s9'] })).rejects.toMatchObject({ reason: 'unknown-store' });
      await cluster.advance(limits.scaleLeaseMs + 1_000);
      expect([...obstacles]).toEqual([expect.stringContaining('another scale is running')]);
      await admin.policy({ maintenance: false });
      const [, ...results] = await Promise.all([first.ended, ...later]);
      expect(results.flatMap(receiversOf)).not.toContain('s4');
      expect(await admin.scale()).toMatchObject({ steps: [], stores: ['s1', 's2', 's3'] });
    },
    { withinMs: 60_000 },
  );
});

test('a run keeps the lease when the leader of the controller changes', async () => {
  using cluster = testCluster({ stores: 4, groups: 1, shards: 4 });
  await cluster.run(async () => {
    const { admin } = cluster.client();
    const first = await blockedRun(cluster.client(), { without: ['s4'], groups: 1 });
    await admin.transferLeader(0, cluster.leaderOf(0) === 's1' ? 's2' : 's1');
    const obstacles: (string | undefined)[] = [];
    const second = admin.scale({ groups: 1, onProgress: ({ obstacle }) => obstacles.push(obstacle) });
    await cluster.advance(2_000);
    expect([obstacles[0], obstacles.at(-1)]).toEqual([
      expect.stringContaining('has a new leader'),
      expect.stringContaining('another scale is running'),
    ]);
    await admin.policy({ maintenance: false });
    await first.ended;
    expect(await second).toMatchObject({ steps: [], emptied: ['s4'] });
  });
});

test('a run can be repeated at once after an interruption, and after the lease if it was killed', async () => {
  using cluster = testCluster({ stores: 3, groups: 1, shards: 3 });
  await cluster.run(
    async () => {
      const { admin } = cluster.client();
      const repeat = async (): Promise<unknown> => {
        await admin.policy({ maintenance: false });
        return admin.scale({ groups: 1 });
      };
      const stop = new AbortController();
      const interrupted = await blockedRun(cluster.client(), { signal: stop.signal });
      stop.abort();
      await expect(interrupted.ended).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
      expect(await durationMs(cluster, repeat)).toBeLessThan(500);

      const doomed = cluster.client();
      const killed = await blockedRun(doomed, {});
      await Promise.all([
        expect(killed.ended).rejects.toMatchObject({ code: 'FLOTILLA_CLOSED' }),
        doomed.close(),
      ]);
      expect(Math.abs((await durationMs(cluster, repeat)) - limits.scaleLeaseMs)).toBeLessThan(1_000);
    },
    { withinMs: 30_000 },
  );
});
