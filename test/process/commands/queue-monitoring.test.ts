import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('the command and the metrics report all queues, and /metrics names none', async () => {
  const cluster = await Cluster.start({ stores: 1 });
  await using db = await connect({ endpoints: cluster.endpoints });
  await db.namespace('shop/').queue('invoices').add(1);
  await db.namespace('a\n"\\/').queue('<b>').add(1, { delay: 3_600_000 });

  const listed = await cluster.json(['queue', 'stats', '--namespace', 'shop/']);
  expect([listed].flat()).toMatchObject([{ namespace: 'shop/', name: 'invoices', due: 1, failed: 0 }]);

  const page = async (path: string) => (await fetch(`http://${cluster.endpoints[0]}${path}`)).text();
  const totals = await page('/metrics');
  expect(totals).toContain('\nflotilla_queues 2\n');
  expect(totals).toContain('\nflotilla_queues_jobs{state="due"} 1\n');
  expect(totals).toMatch(/\nflotilla_queues_oldest_due_seconds \d/);
  expect(totals).toContain('\nflotilla_queues_incomplete 0\n');
  expect(totals).not.toContain('invoices');
  const named = await page('/metrics/queues');
  expect(named).toContain('\nflotilla_queue_due_jobs{queue="shop/queue/{invoices}/"} 1\n');
  expect(named).toContain('\nflotilla_queue_delayed_jobs{queue="a\\n\\"\\\\/queue/{<b>}/"} 1\n');
});

test('the command and the metrics say that a group has more queues than it counts', async () => {
  const cluster = await Cluster.start({ stores: 1 });
  await using db = await connect({ endpoints: cluster.endpoints });
  // The hash tag keeps the queues in one group.
  await db.putMany(Array.from({ length: 1_001 }, (_, at) => [`{t}/queue/{${at}}/failed/1`, '{}'] as const));
  await until('the gauge', async () => {
    const page = await (await fetch(`http://${cluster.endpoints[0]}/metrics`)).text();
    return /\nflotilla_queues_incomplete 1\n.*\nflotilla_queues_truncated 1\n/s.test(page) || undefined;
  });
  const { err } = await call(['queue', 'stats', '--endpoints', cluster.endpoints.join()]);
  expect(err).toContain('a group counts at most 1,000 queues');
});
