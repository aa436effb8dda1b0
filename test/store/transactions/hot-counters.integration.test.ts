import type { Db, Write } from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';

// A log write takes 20 ms, so 100 transactions that take turns need more than 6 s.

const CALLERS = 100;

interface Scenario {
  readonly cluster: TestCluster;
  readonly db: Db;
  /** One key in each group. */
  readonly keys: readonly string[];
  timed(work: Promise<unknown>): Promise<number>;
}

async function scenario(program: (scenario: Scenario) => Promise<void>): Promise<void> {
  using cluster = testCluster({ groups: 3, shards: 6, clockDrift: false, record: false });
  const names = Array.from({ length: 64 }, (_, at) => `k${at}`);
  const keys = [1, 2, 3].map((gid) => names.find((key) => cluster.groupOf(key) === gid) as string);
  const timed = async (work: Promise<unknown>): Promise<number> => {
    const start = cluster.now();
    await work;
    return cluster.now() - start;
  };
  for (const store of cluster.stores) cluster.slowDisk(store, 20);
  await cluster.run(() => program({ cluster, db: cluster.client(), keys, timed }));
  cluster.check();
}

const together = (count: number, call: (at: number) => Promise<unknown>) =>
  Promise.all(Array.from({ length: count }, (_, at) => call(at)));
const add = (key: string, options = {}): Write => ({ type: 'increment', key, ...options });
const texts = async (db: Db, keys: readonly string[]) =>
  (await db.getMany(keys)).map((record) => record?.text());

test.each([
  ['increments', {}],
  ['increments that create a TTL', { initialTtl: 60_000 }],
  ['increments that renew a TTL', { ttl: 60_000 }],
])('%s of one hot key commit concurrently in any group', (_, options) =>
  scenario(async ({ db, keys, timed }) => {
    for (const key of keys) {
      const all = together(CALLERS, (at) => db.atomic({ writes: [add(key, options), add(`${key}/${at}`)] }));
      expect(await timed(all)).toBeLessThan(600);
    }
    expect(await texts(db, keys)).toEqual(keys.map(() => `${CALLERS}`));
  }),
);

test('separate clients share hot counters in three groups, and stop at the bound of any', () =>
  scenario(async ({ cluster, db, keys, timed }) => {
    const clients = Array.from({ length: CALLERS / 4 }, () => cluster.client());
    const writes = keys.map((key) => add(key, { by: -1, min: 0 }));
    for (const scarce of keys) {
      await db.putMany(keys.map((key) => [key, key === scarce ? '60' : '500'] as const));
      const errors: string[] = [];
      const all = Promise.all(
        [clients, clients, clients, clients]
          .flat()
          .map((client) => client.atomic({ writes }).catch(({ code }) => errors.push(code))),
      );
      expect(await timed(all)).toBeLessThan(1_500);
      expect(errors).toEqual(Array(CALLERS - 60).fill('FLOTILLA_OUT_OF_RANGE'));
      expect(await texts(db, keys)).toEqual(keys.map((key) => (key === scarce ? '0' : '440')));
    }
  }));

/** Runs `program` while 12 callers repeat their writes. */
async function beside(
  { cluster }: Scenario,
  writesOf: (at: number) => Write[],
  program: () => Promise<void>,
): Promise<void> {
  let isRunning = true;
  const db = cluster.client();
  const load = together(12, async (at) => {
    await cluster.advance(7 * at);
    while (isRunning) await db.atomic({ writes: writesOf(at) });
  });
  await cluster.advance(500);
  await program().finally(() => {
    isRunning = false;
  });
  await load;
}

test('a client commits in the group of a hot counter, so that its readers do not wait', () =>
  scenario(async (context) => {
    const { db, keys, timed } = context;
    for (const key of keys)
      await beside(
        context,
        (at) => [add(key), add(`own/${at}`)],
        async () => expect(await timed(db.get(key))).toBeLessThan(50),
      );
  }));

test('steady increments starve neither reads nor other writes', () =>
  scenario((context) => {
    const { db, keys, timed } = context;
    return beside(
      context,
      () => keys.map((key) => add(key)),
      async () => {
        expect(await timed(db.getMany(keys))).toBeLessThan(2_000);
        await context.cluster.advance(300);
        expect(
          await timed(db.atomic({ writes: keys.map((key) => ({ type: 'put', key, value: '0' })) })),
        ).toBeLessThan(2_000);
        const audit = db.transaction(async (tx) => (await tx.getMany(keys)).map((record) => record?.text()));
        expect(await timed(audit)).toBeLessThan(4_000);
        expect(new Set(await audit).size).toBe(1);
      },
    );
  }));

test.each([
  [false, '; spread the load'],
  [true, '; do not read or check the key'],
])('a timeout does not advise an increment to a caller that uses one (reads: %s)', (reads, advice) =>
  scenario(async ({ db, keys }) => {
    const messages: string[] = [];
    await together(30, () =>
      db
        .transaction(
          async (tx) => {
            if (reads) await tx.getMany(keys);
            for (const key of keys) tx.increment(key, 1, { ttl: 60_000 });
          },
          { timeout: 800 },
        )
        .catch(({ message }) => messages.push(message)),
    );
    expect(messages.join()).toContain(advice);
    expect(messages.join()).not.toContain('increment');
  }),
);
