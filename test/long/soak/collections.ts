import assert from 'node:assert/strict';
import { z } from 'zod';
import { type Context, together } from './context.ts';

const TENANTS = ['soak-a', 'soak-b'];
const WRITERS = 4;
const STATUSES = ['open', 'closed'];

const Older = z.object({ tenant: z.string(), number: z.int(), status: z.string(), slug: z.string() });
const Newer = Older.extend({ priority: z.int().default(3) });
type Issue = z.output<typeof Newer>;

/** Two versions of an application write while an index is built and another is dropped. All indexes must then equal a table. */
export async function collections(
  { db, deployment, random, scale }: Context,
  signal: AbortSignal,
): Promise<void> {
  const limits = { timeout: 60_000, signal };
  const shape = { partition: 'tenant', key: 'number' } as const;
  const byStatus = ['status'] as const;
  const older = db.collection('soak-issues', {
    schema: Older,
    ...shape,
    indexes: { byStatus, bySlug: ['slug'] },
  });
  const newer = db.collection('soak-issues', {
    schema: Newer,
    ...shape,
    indexes: { byStatus, byPriority: ['priority'] },
  });
  const table = new Map<string, Issue>();
  const numbersPerWriter = Math.ceil(30 * scale);
  const issueOf = (tenant: string, number: number): z.output<typeof Older> => ({
    tenant,
    number,
    status: STATUSES[random.below(2)] as string,
    slug: `s${random.below(1e9)}`,
  });

  // The previous burst has left its indexes.
  await older.dropIndex('byPriority', limits);
  await older.buildIndexes(limits);
  for (const tenant of TENANTS)
    await together(WRITERS, async (writer) => {
      const issues = Array.from({ length: numbersPerWriter }, (_, at) =>
        issueOf(tenant, at * WRITERS + writer),
      );
      await db.transaction((tx) => Promise.all(issues.map((issue) => older.in(tx).insert(issue))), limits);
      for (const issue of issues) table.set(`${tenant}/${issue.number}`, { ...issue, priority: 3 });
    });

  let isChanging = true;
  const change = async (): Promise<void> => {
    await newer.buildIndexes(limits);
    assert.equal(await newer.dropIndex('bySlug', limits), true);
  };
  // Each writer has its own records, so the table needs no order among them.
  const write = async (writer: number): Promise<void> => {
    while (isChanging) {
      const key = {
        tenant: TENANTS[random.below(2)] as string,
        number: random.below(numbersPerWriter) * WRITERS + writer,
      };
      const name = `${key.tenant}/${key.number}`;
      const before = table.get(name);
      const issue = issueOf(key.tenant, key.number);
      if (random.chance(0.2)) assert.equal(await older.delete(key, limits), table.delete(name));
      else if (writer % 2 === 0) {
        await (before === undefined ? older.insert(issue, limits) : older.update(key, issue, limits));
        table.set(name, { ...issue, priority: before?.priority ?? 3 });
      } else {
        const ranked = { ...issue, priority: random.below(5) };
        await newer.put(ranked, limits);
        table.set(name, ranked);
      }
    }
  };
  await Promise.all([change().finally(() => (isChanging = false)), together(WRITERS, write)]);
  assert.match(
    await deployment.flotilla('collection', 'verify', 'soak-issues'),
    /in 2 partitions, no faults/,
  );

  for (const tenant of TENANTS) {
    const issues = [...table.values()].filter((issue) => issue.tenant === tenant);
    for (const [index, field] of [
      ['byStatus', 'status'],
      ['byPriority', 'priority'],
    ] as const) {
      const listed: Issue[] = [];
      let cursor: string | undefined;
      do {
        const page = await newer.list(index, { tenant }, { cursor, limit: 50, ...limits });
        listed.push(...structuredClone(page.items));
        cursor = page.cursor;
      } while (cursor !== undefined);
      issues.sort(
        (left, right) =>
          String(left[field]).localeCompare(String(right[field])) || left.number - right.number,
      );
      assert.deepEqual(listed, issues);
    }
    const prefix = `collection/{${tenant}}/soak-issues/`;
    assert.equal(
      await db.count({ prefix, ...limits }),
      1 + 3 * issues.length,
      'a definition, records and their entries',
    );
    await db.deleteRange({ prefix, ...limits });
  }
}
