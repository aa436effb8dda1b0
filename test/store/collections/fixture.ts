import type { Db } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { z } from 'zod';

export const Issue = z.object({
  tenant: z.string(),
  number: z.int(),
  slug: z.string().toLowerCase().nullable().default(null),
  status: z.enum(['open', 'closed']).default('open'),
  updatedAt: z.number().default(0),
});

export function issuesOf(db: Db) {
  return db.collection('issues', {
    schema: Issue,
    partition: 'tenant',
    key: 'number',
    indexes: { byStatus: ['status', 'updatedAt'], bySlug: { fields: ['slug'], unique: true } },
  });
}

/** The same collection in code that declares no index. */
export function bareIssuesOf(db: Db) {
  return db.collection('issues', { schema: Issue, partition: 'tenant', key: 'number' });
}

export async function withDb(body: (db: Db, cluster: TestCluster) => Promise<void>): Promise<void> {
  using cluster = testCluster({ stores: 1, groups: 2, shards: 4 });
  const db = cluster.client();
  await cluster.run(() => body(db, cluster));
}

export function numbersOf({ items }: { items: { number: number }[] }): number[] {
  return items.map(({ number }) => number);
}

export async function keysOf(db: Db, prefix = 'collection/'): Promise<string[]> {
  return (await db.keys({ prefix }).toArray()).map(({ key }) => key);
}

/** Inserts records of the tenant `acme` through code that declares no index. */
export async function seed(db: Db, count: number): Promise<void> {
  await db.transaction((tx) =>
    Promise.all(
      Array.from({ length: count }, (_, number) =>
        bareIssuesOf(db)
          .in(tx)
          .insert({ tenant: 'acme', number, slug: `s${number}` }),
      ),
    ),
  );
}

/** Ends long work after its first records. */
export function interrupted() {
  const stop = new AbortController();
  return {
    signal: stop.signal,
    onProgress: ({ records }: { records: number }) => void (records > 0 && stop.abort()),
  };
}
