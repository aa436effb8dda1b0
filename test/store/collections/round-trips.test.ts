import { testCluster } from '@flotilla/testkit';
import { FrameKind } from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { Link } from '../../../packages/client/src/core/connection/link.ts';
import { issuesOf, numbersOf, withDb } from './fixture.ts';

const tenant = 'acme';

test('an insert and a page by index take one request each', () =>
  withDb(async (db) => {
    const issues = issuesOf(db);
    for (const number of [1, 2]) await issues.insert({ tenant, number, updatedAt: -number });
    await issues.list('byStatus', { tenant });
    using sent = vi.spyOn(Link.prototype, 'request');
    // The client also asks for the config from time to time.
    const requests = (): number => sent.mock.calls.filter(([, kind]) => kind !== FrameKind.admin).length;
    await issues.insert({ tenant, number: 3, slug: 'three', updatedAt: -3 });
    expect(requests()).toBe(1);
    const first = await issues.list('byStatus', { tenant, status: 'open' }, { limit: 2 });
    expect(requests()).toBe(2);
    const cursor = first.cursor as string;
    const second = await issues.list('byStatus', { tenant, status: 'open' }, { limit: 2, cursor });
    expect(requests()).toBe(3);
    expect([numbersOf(first), numbersOf(second), second.cursor]).toEqual([[3, 2], [1], undefined]);
  }));

test('pages are whole while transactions across groups keep locking their records', async () => {
  using cluster = testCluster({ stores: 3, groups: 2, shards: 4, record: false });
  const [reader, writer] = [cluster.client({ name: 'reader' }), cluster.client({ name: 'writer' })];
  const numbers = Array.from({ length: 8 }, (_, at) => at);
  await cluster.run(async () => {
    const issues = issuesOf(writer);
    for (const number of numbers) await issues.insert({ tenant, number });
    let isReading = true;
    let commits = 0;
    const writers = numbers.map(async (number) => {
      for (; isReading; commits++)
        await writer.transaction(async (tx) => {
          for (const other of 'abcdef') tx.put(`${other}/${number}`, '');
          await issues.in(tx).update({ tenant, number }, { updatedAt: commits });
        });
    });
    for (let pages = 0; pages < 3; pages++) {
      const awaited = commits + numbers.length;
      while (commits < awaited) await reader.get('other');
      const page = await issuesOf(reader).list('byStatus', { tenant }, { timeout: 1_000 });
      expect(numbersOf(page).sort()).toEqual(numbers);
    }
    isReading = false;
    await Promise.all(writers);
  });
});
