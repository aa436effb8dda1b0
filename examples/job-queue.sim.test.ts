import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { JobQueue } from './job-queue.ts';

// Tests the queue under faults. The real stores and client run in this process on a simulated network, disks
// and clocks. A simulated minute takes under a second, and failures are reproducible by seed.

const JOBS = 12;
const LEASE_MS = 2_000;

/** Takes jobs until all are done. Returns the tasks that this worker finished. */
async function work(cluster: TestCluster, name: string, workMs: () => number): Promise<string[]> {
  const db = cluster.client({ name, timeout: 30_000 });
  const queue = new JobQueue(db, { leaseMs: LEASE_MS, now: () => cluster.now() });
  const finished: string[] = [];
  for (;;) {
    const job = await queue.take();
    if (job === undefined) {
      const results = [...(await queue.results()).values()];
      if (results.every((result) => result !== undefined)) return finished;
      await cluster.advance(100);
      continue;
    }
    await cluster.advance(workMs());
    if (await queue.finish(job, `${job.task} by ${name}`)) finished.push(job.task);
  }
}

for (const seed of [1, 2]) {
  test(`every job is done once, through a power cut and a partition (seed ${seed})`, async () => {
    using cluster = testCluster({ seed, stores: 3 });
    await cluster.run(async () => {
      const queue = new JobQueue(cluster.client(), { leaseMs: LEASE_MS, now: () => cluster.now() });
      for (let number = 1; number <= JOBS; number++) await queue.add(`${number}`, `task ${number}`);

      const workers = ['anna', 'bert', 'cleo'].map((name) =>
        // Occasionally a worker outlasts its lease, and another worker takes over the job.
        work(cluster, name, () => (cluster.random() < 0.1 ? 2 * LEASE_MS : 200 * cluster.random())),
      );

      await cluster.advance(200);
      cluster.powerCut(cluster.leaderOf('job/1') ?? 's1');
      await cluster.advance(1_000);
      cluster.recover();
      cluster.partition(['s2', 'bert']);
      await cluster.advance(3_000);
      cluster.heal();

      const finished = (await Promise.all(workers)).flat();
      expect(finished.toSorted()).toEqual(
        Array.from({ length: JOBS }, (_, at) => `task ${at + 1}`).toSorted(),
      );
      for (const [name, result] of await queue.results()) expect(result).toMatch(`task ${name} by `);
    });
    // Checks the cluster rather than the queue: the history of all clients must be linearizable.
    cluster.check();
  });
}
