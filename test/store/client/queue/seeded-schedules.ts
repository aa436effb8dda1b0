import { type Db, FlotillaError, occurrenceOf } from '@flotilla/client';
import { expect } from 'vitest';
import type { Scene } from './fixture.ts';

const PROCESSES = 3;
/** Two versions of an application, whose occurrences partly coincide. */
const RULES = [{ every: 1_000 }, { every: 1_000 }, { cron: '*/2 * * * * *' }];

/**
 * Declares one schedule in processes that are killed, frozen and cut off for `faultsMs`. Checks that no occurrence has two
 * effects, and that the schedule continues afterwards.
 */
export async function playSchedules(scene: Scene, faultsMs: number): Promise<void> {
  const random = scene.random('schedules');
  const endMs = scene.nowMs + faultsMs;
  const { db } = scene.client('reporter');
  const effects: number[] = [];
  const worker = db.queue('reports').work(
    async (job) => {
      await job.complete(async (tx) => tx.increment(`reports/${job.id}`));
      effects.push(occurrenceOf(job)?.at ?? Number.NaN);
    },
    { ttl: 2_000, concurrency: 2, onError() {} },
  );
  const problems: unknown[] = [];
  const onError = (error: unknown) =>
    (error instanceof FlotillaError && error.retry !== 'never') || problems.push(error);
  let started = 0;
  const start = (): { name: string; client: Db } => {
    const name = `scheduler${++started}`;
    const client = scene.clientWith(name, random.chance(0.5) ? 400 : 5_000);
    scene.process(name).clock.stepWall((random.below(3) - 1) * 3_600_000);
    client.queue('reports').schedule('digest', null, { ...RULES[random.below(RULES.length)], onError });
    return { name, client };
  };
  const disturb = async (): Promise<Db> => {
    let current = start();
    while (scene.nowMs < endMs) {
      await scene.sleep(random.below(1_200));
      const victim = scene.process(current.name);
      const [kind, ms] = [random.below(3), random.below(1_500)];
      if (kind === 0) {
        victim.crash();
        current = start();
      } else if (kind === 1) {
        victim.gate.pause();
        await scene.sleep(ms).then(() => victim.gate.resume());
      } else await scene.sleep(ms).then(scene.loseReplies(current.name));
    }
    return current.client;
  };
  const survivors = await Promise.all(Array.from({ length: PROCESSES }, disturb));
  const before = effects.length;
  await scene.until(() => effects.length >= before + 2, 60_000);
  for (const client of survivors) await client.close();
  await scene.until(
    async () => (await db.count({ prefix: 'queue/{reports}/t/' }).catch(() => 1)) === 0,
    60_000,
  );
  await worker.close();
  const counts = await db.scan({ prefix: 'reports/' }).toArray();
  expect(
    counts.filter((count) => count.text() !== '1').map(({ key }) => key),
    'occurrences with several effects',
  ).toEqual([]);
  expect([problems, effects.filter((at) => at % 1_000 !== 0)]).toEqual([[], []]);
}
