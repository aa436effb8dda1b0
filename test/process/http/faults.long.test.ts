import { AssertionError } from 'node:assert';
import { Prng } from '@flotilla/base';
import { connect, type Db } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { HttpClient, type HttpServer, type Json, startHttpGateway } from '../../support/process/http.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { leaderOf, settled, shardsOf } from '../../support/process/shards.ts';
import { pause, until } from '../../support/process/waits.ts';
import { firstSeed } from '../../support/seeds.ts';
import { python } from './examples.ts';
import { FAULTS, startProxy } from './proxy.ts';

const ROUNDS = 6;
const ACCOUNTS = Array.from({ length: 8 }, (_, at) => `account/${at}`);
const JOURNALS = ACCOUNTS.map((account) => `${account}/journal`);
const BALANCE = 20;
const random = new Prng(firstSeed);
let cluster: Cluster;
let db: Db;
const gateways: HttpServer[] = [];

beforeAll(async () => {
  cluster = await Cluster.bootstrap({ shards: 8 });
  db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await db.admin.join({ 1: cluster.ids, 2: cluster.ids });
  await settled(db);
  for (let at = 0; at < 2; at++) gateways.push(await startHttpGateway(cluster.endpoints));
});
afterAll(async () => {
  await db.close();
  await endAll();
  removeDirectories();
});

const gateway = (at: number): HttpServer => gateways[at % 2] as HttpServer;

/** Repeats `step` in each caller until `faults` has ended. */
async function during(
  faults: () => Promise<void>,
  callers: number,
  step: () => Promise<unknown>,
): Promise<void> {
  let isOver = false;
  const loops = Array.from({ length: callers }, async () => {
    while (!isOver) await step().then(() => pause(30));
  });
  await Promise.all([
    ...loops,
    faults().finally(() => {
      isOver = true;
    }),
  ]);
}

/** Returns undefined after a lost connection or a temporary error. */
async function attempt(api: HttpClient, name: string, body: object): Promise<Json> {
  const reply = await api.send(name, body).catch((error) => {
    if (error instanceof AssertionError) throw error;
  });
  expect([undefined, 200, 409, 429, 503, 504], reply?.error?.message).toContain(reply?.status);
  return reply?.status <= 409 ? reply : undefined;
}

test('each transfer applies once through a faulty proxy, and kill -9 of gateways and leaders', async ({
  annotate,
}) => {
  await db.putMany(ACCOUNTS.map((key) => [key, `${BALANCE}`] as const));
  const proxy = await startProxy(
    () => gateway(random.below(2)).url,
    () => ({ fault: FAULTS[random.below(2 * FAULTS.length)], delayMs: random.below(2 ** random.below(12)) }),
  );
  const api = new HttpClient(proxy.url);
  const applied: { id: string; from: number; to: number; amount: number }[] = [];
  const history: object[] = [];
  const seen = { transfers: 0, repeated: 0, refused: 0, applied: 0, 'not-applied': 0 };
  const record = (invoked: number, outcome: string, steps: object[]): number =>
    history.push({
      client: 'http',
      call: 'transaction',
      invoked,
      responded: performance.now(),
      outcome,
      steps,
    });

  async function outcomeOf(requestId: string, writes: object[]): Promise<string> {
    let reply: Json;
    for (let left = 1 + random.below(3); left > 0 && reply === undefined; left--)
      reply = await attempt(api, 'atomic', { requestId, writes });
    if (reply?.repeated) seen.repeated++;
    if (reply?.committed) return 'applied';
    if (reply !== undefined) seen.refused++;
    const { outcome } = await until('the outcome', () => attempt(api, 'settle', { requestId }), 120_000);
    seen[outcome as 'applied' | 'not-applied']++;
    return outcome;
  }

  async function transfer(): Promise<void> {
    const [id, from, amount, invoked] = [
      `t${seen.transfers++}`,
      random.below(8),
      1 + random.below(9),
      performance.now(),
    ];
    const to = (from + 1 + random.below(7)) % 8;
    const journals = [JOURNALS[from], JOURNALS[to]];
    const outcome = await outcomeOf(id, [
      { type: 'increment', key: ACCOUNTS[from], by: -amount, min: 0 },
      { type: 'increment', key: ACCOUNTS[to], by: amount },
      ...journals.map((key) => ({ type: 'append', key, value: `${id};` })),
    ]);
    if (outcome === 'applied') applied.push({ id, from, to, amount });
    record(
      invoked,
      outcome === 'applied' ? 'ok' : outcome,
      journals.map((key) => ({ call: 'append', key, value: id })),
    );
  }

  async function readJournals(through: HttpClient): Promise<string[][]> {
    const invoked = performance.now();
    const { records } = await until(
      'a read',
      () => attempt(through, 'get-many', { keys: JOURNALS }),
      120_000,
    );
    const lists: string[][] = records.map((found: Json) => found?.value.split(';').slice(0, -1) ?? []);
    record(
      invoked,
      'ok',
      lists.map((result, at) => ({ call: 'get', key: JOURNALS[at], result })),
    );
    return lists;
  }

  async function faults(): Promise<void> {
    for (let round = 0; round < ROUNDS; round++) {
      const target = applied.length + 40;
      await until('further transfers', () => applied.length >= target || undefined, 120_000);
      const victims = [gateway(round).server, cluster.store(await leaderOf(db, 1 + random.below(2)))];
      for (const victim of victims) await victim.stop('SIGKILL').then(() => pause(random.below(500)));
      await Promise.all(victims.map((victim) => victim.start()));
    }
  }

  await during(faults, 8, () => (random.below(20) === 0 ? readJournals(api) : transfer()));
  await proxy[Symbol.asyncDispose]();
  for (const [at, journal] of (await readJournals(new HttpClient(gateway(0).url))).entries()) {
    const own = applied.filter(({ from, to }) => from === at || to === at);
    expect(journal.toSorted()).toEqual(own.map(({ id }) => id).sort());
    const balance = own.reduce((sum, { to, amount }) => sum + (to === at ? amount : -amount), BALANCE);
    expect((await db.get(`account/${at}`))?.json()).toBe(balance);
  }
  expect(
    await call(['check', '-'], { input: history.map((each) => JSON.stringify(each)).join('\n') }),
  ).toMatchObject({ code: 0 });
  expect(Object.values(seen)).not.toContain(0);
  await annotate(JSON.stringify(seen));
}, 900_000);

test('a Python watcher sees each event once across kill -9 of its gateways, a move and a doubling', async () => {
  const watcher = python(
    gateways.map(({ url }) => url),
    'watch',
    'config/',
  );
  await watcher.line(/^loaded 0/);
  const expected = ['loaded 0'];
  // The example ignores an old version of a key that it has. After the delete, it would print a repeated put.
  async function change(): Promise<void> {
    const key = `config/${expected.length}`;
    expected.push(`put ${key} v`, `delete ${key}`);
    await db.put(key, 'v');
    await db.delete(key);
  }
  async function faults(): Promise<void> {
    const steps = [
      () => gateway(0).server.stop('SIGKILL'),
      async () => db.admin.move(shardsOf(await db.admin.config(), 1)[0] as number, 2).then(() => settled(db)),
      // Without a gateway, the watcher must resume from a cursor that precedes the doubling.
      () =>
        gateway(1)
          .server.stop('SIGKILL')
          .then(double)
          .then(() => gateway(0).server.start()),
      double,
    ];
    for (const step of steps) {
      await step();
      const target = expected.length + 50;
      await until('further events', () => watcher.out.length >= target || undefined, 60_000);
    }
  }
  const double = (): Promise<unknown> => cluster.json(['shards', 'double']);
  await during(faults, 2, change);
  await until('all events', () => watcher.out.length >= expected.length || undefined);
  await watcher.stop();
  expect(watcher.out.toSorted()).toEqual(expected.sort());
  expect((await db.admin.config()).shards).toHaveLength(32);
}, 300_000);
