import { FlotillaError } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { runOneJob } from './job-queue.ts';

// Tests the queue under faults. The real stores and client run in this process on a simulated network, disks
// and clocks. A simulated minute takes under a second, and failures are reproducible by seed.

const TASKS = Array.from({ length: 12 }, (_, at) => `task ${10 + at}`);

/** Runs jobs until all are done. */
async function work(cluster: TestCluster, name: string, runs: string[]): Promise<void> {
  const db = cluster.client({ name, timeout: 30_000 });
  const run = async (task: string): Promise<string> => {
    runs.push(`${task} by ${name}`);
    await cluster.advance(300 + 200 * cluster.random());
    return `${task} by ${name}`;
  };
  while ((await db.count({ prefix: 'job/' })) > 0) {
    const hasRun = await runOneJob(db, run).catch((error) => {
      if (!(error instanceof FlotillaError && error.retry === 'backoff')) throw error;
    });
    if (!hasRun) await cluster.advance(100);
  }
}

test.each([1, 2])('every job has one result, through a power cut and a partition (seed %i)', async (seed) => {
  using cluster = testCluster({ seed, stores: 3 });
  await cluster.run(async () => {
    const db = cluster.client();
    for (const task of TASKS) await db.put(`job/${task}`, task);
    const runs: string[] = [];
    const workers = ['anna', 'bert', 'cleo'].map((name) => work(cluster, name, runs));

    await cluster.advance(200);
    // Bert is cut off during a job for longer than its lock lasts, so another worker takes the job over.
    cluster.partition(['bert'], cluster.stores);
    cluster.powerCut(cluster.leaderOf('job/task 10') ?? 's1');
    await cluster.advance(1_000);
    for (const store of cluster.stores) if (!cluster.isUp(store)) cluster.restart(store);
    await cluster.advance(6_000);
    cluster.heal();
    await Promise.all(workers);

    const results = await Array.fromAsync(db.scan({ prefix: 'result/' }));
    expect(runs).toHaveLength(TASKS.length + 1);
    expect(results.map((record) => record.text())).toEqual(
      runs.filter((run) => !run.endsWith('bert')).toSorted(),
    );
    // Each result was written once.
    expect(results.filter(({ version, createVersion }) => version !== createVersion)).toEqual([]);
  });
  // Checks the cluster rather than the queue: the history of all clients must be linearizable.
  cluster.check();
});
