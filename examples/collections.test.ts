import type { Db } from '@flotilla/client';
import { testCluster } from '@flotilla/testkit';
import { expect, test, vi } from 'vitest';
import { z } from 'zod';

// Runs the programs of docs/guide/collections.md.

const Issue = z.object({
  tenant: z.string(),
  number: z.int(),
  slug: z.string().toLowerCase(),
  status: z.enum(['open', 'closed']).default('open'),
  updatedAt: z.int(),
});

async function example(db: Db): Promise<void> {
  const issues = db.collection('issues', {
    schema: Issue,
    partition: 'tenant',
    key: 'number',
    indexes: { byStatus: ['status', 'updatedAt'], bySlug: { fields: ['slug'], unique: true } },
  });
  await issues.buildIndexes();

  await issues.insert({ tenant: 'acme', number: 1, slug: 'crash', updatedAt: 1_000 });
  await issues.update({ tenant: 'acme', number: 1 }, { status: 'closed', updatedAt: 2_000 });

  const where = { tenant: 'acme', status: 'closed', updatedAt: { gte: 1_500 } } as const;
  let cursor: string | undefined;
  do {
    const page = await issues.list('byStatus', where, { reverse: true, limit: 25, cursor });
    for (const issue of page.items) console.log(issue.slug); // crash
    cursor = page.cursor;
  } while (cursor !== undefined);

  await db.transaction(async (tx) => {
    await issues.in(tx).insert({ tenant: 'acme', number: 2, slug: 'typo', updatedAt: 3_000 });
    db.queue('mail').in(tx).add({ issue: 2 });
  });
}

async function storeCents(db: Db): Promise<void> {
  const Product = z.object({ id: z.string(), cents: z.int() });
  await db
    .collection('products', { schema: Product, key: 'id' })
    .migrate<{ dollars?: number }>(
      'cents',
      ({ dollars, ...rest }) =>
        dollars === undefined ? rest : { ...rest, cents: Math.round(100 * dollars) },
      { onProgress: ({ records }) => console.log(records) },
    );
}

test('the programs list an issue, add a job, and convert only the older product', async () => {
  using cluster = testCluster({ stores: 1, groups: 1 });
  using log = vi.spyOn(console, 'log').mockImplementation(() => {});
  const db = cluster.client();
  await cluster.run(async () => {
    await example(db);
    expect([log.mock.calls, (await db.queue('mail').stats()).due]).toEqual([[['crash']], 1]);
    const products = db.collection('products', { schema: z.looseObject({ id: z.string() }), key: 'id' });
    await products.insert({ id: 'a', dollars: 19.9 });
    await products.insert({ id: 'b', cents: 5 });
    await storeCents(db);
    expect(await products.scan().toArray()).toEqual([
      { id: 'a', cents: 1_990 },
      { id: 'b', cents: 5 },
    ]);
  });
});
