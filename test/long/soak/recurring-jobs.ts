import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Context } from './context.ts';

const NAMESPACE = 'soak/reports/';
const CLIENTS = 3;
const OCCURRENCES = 4;

/** Several clients declare one schedule, until another removes it. Each occurrence has one effect, and replaces the same reminder. */
export async function recurringJobs({ db, deployment }: Context, signal: AbortSignal): Promise<void> {
  await db.deleteRange({ prefix: NAMESPACE });
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  await using running = new AsyncDisposableStack();
  for (let count = 0; count < CLIENTS; count++) {
    const space = running.use(await deployment.connect()).namespace(NAMESPACE);
    const reports = space.queue('reports');
    running.use(
      reports.schedule('digest', null, { cron: '* * * * * *', timezone: 'Europe/Berlin', onError }),
    );
    running.use(
      reports.work(
        (job) =>
          job.complete(async (tx) => {
            tx.increment(`done/${job.id}`);
            space.queue('reminders').in(tx).add(job.id, { id: 'last', ifExists: 'replace' });
          }),
        { onError },
      ),
    );
  }
  const space = db.namespace(NAMESPACE);
  while ((await space.count({ prefix: 'done/' })) < OCCURRENCES) await sleep(100, undefined, { signal });
  assert.equal(await space.queue('reports').unschedule('digest'), true);
  const removed = await space.get('queue/{reports}/s/digest');
  await sleep(2_000, undefined, { signal });
  assert.equal((await space.get('queue/{reports}/s/digest'))?.version, removed?.version);
  await running.disposeAsync();

  for await (const record of space.scan({ prefix: 'done/' })) assert.equal(record.text(), '1', record.key);
  assert.equal((await space.queue('reminders').stats()).due, 1);
  await space.transaction(async (tx) => space.queue('reminders').in(tx).remove('last'));
  assert.equal(await space.count({ prefix: 'queue/{reminders}/' }), 0);
  assert.deepEqual(errors, []);
}
