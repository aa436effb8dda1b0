import type { Db } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { connector } from '../../../packages/cli/src/framework/connect.ts';
import { inputOf, runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';
import { RestoreSteps } from '../../../packages/client/src/admin/backup/restore-steps.ts';
import { RestoreStep } from '../../../packages/wire/src/backup/restore.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

afterEach(() => vi.restoreAllMocks());

const start = (): ClusterFixture => ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS });
/** Far ahead of every clock, as if the new cluster's were behind. */
const AHEAD = 5e15;
const dumpOf = (revision: number): string =>
  JSON.stringify({ key: 'a', value: '1', sourceCluster: { id: 'former', revision } });

async function run(cluster: ClusterFixture, args: readonly string[], input = '') {
  vi.spyOn(connector, 'open').mockResolvedValue(await cluster.connect());
  return runInProcess(args, { stdin: inputOf([input]) });
}

test('the tokens of every shard exceed those of a loaded dump, also after an interrupted call', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    {
      const stop = new AbortController();
      const { send } = RestoreSteps.prototype;
      using _ = vi.spyOn(RestoreSteps.prototype, 'send').mockImplementation(function (
        this: RestoreSteps,
        ...args
      ) {
        if (args[1].step === RestoreStep.cancel) stop.abort();
        return send.apply(this, args);
      });
      await expect(db.admin.raiseVersions(43, { signal: stop.signal })).rejects.toThrow('run it again');
    }
    for (const _ of ['first', 'repeated'])
      expect(await run(cluster, ['load', '-'], dumpOf(AHEAD))).toMatchObject({ code: 0 });
    const tokens: number[] = [];
    for (const shard of [0, 1, 2, 3]) {
      const lock = await db.lock(`{${cluster.keys(shard, 1)[0]}}`, { ttl: 10_000 });
      tokens.push(lock.token);
      await lock.release();
    }
    expect(Math.min(...tokens)).toBeGreaterThan(AHEAD);
    const { out } = await run(cluster, ['dump', '']);
    expect(JSON.parse(out).sourceCluster.revision).toBeGreaterThanOrEqual(Math.max(...tokens));
    expect(await run(cluster, ['load', '-'], out)).toMatchObject({ code: 0 });
  }));

test('a plan raises no version', () =>
  start().drive(async (cluster) => {
    expect(await run(cluster, ['load', '-', '--plan'], dumpOf(AHEAD))).toMatchObject({ code: 0 });
    expect((await (await cluster.connect()).put('a', '')).version).toBeLessThan(AHEAD);
  }));

test('a cluster that has data is refused, and its empty shards keep their watches', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    const [used, empty] = [0, 1].map((shard) => cluster.keys(shard, 1)[0]) as [string, string];
    await db.put(used, '');
    const watch = db.watch({ key: empty });
    await watch.ready;
    expect(await run(cluster, ['load', '-'], dumpOf(43))).toMatchObject({
      code: 1,
      err: expect.stringMatching(/tokens would fall.*add --ignore-fields sourceCluster\. Nothing was stored/),
    });
    expect(await run(cluster, ['load', '-', '--plan'], dumpOf(43))).toMatchObject({
      code: 1,
      err: expect.stringContaining('tokens would fall'),
    });
    const { version } = await db.put(empty, '');
    expect((await watch[Symbol.asyncIterator]().next()).value).toMatchObject({ version });
    expect(await run(cluster, ['load', '-', '--ignore-fields', 'sourceCluster'], dumpOf(43))).toMatchObject({
      code: 0,
    });
    expect((await db.get('a'))?.version).toBeLessThan(43);
  }));

test('a dump that lacks records is refused', () =>
  start().drive(async (cluster) => {
    await (await cluster.connect()).putMany({ 'k/1': '\\', 'k/2': '', 'k/3': '\\' });
    const lines = (await run(cluster, ['dump', 'k/'])).out.split(/^/m);
    const load = (count: number, ...flags: string[]) =>
      run(cluster, ['load', '-', ...flags], lines.slice(0, count).join(''));
    for (const count of [0, 1, 2]) {
      expect(await load(count)).toMatchObject({ code: 1, err: expect.stringContaining('was killed') });
      expect(await load(count, '--allow-partial')).toMatchObject({ code: 0 });
    }
    const select = (...places: number[]) =>
      run(cluster, ['load', '-'], places.map((at) => lines[at]).join(''));
    expect(await select(1, 2)).toMatchObject({
      code: 1,
      err: expect.stringContaining('lacks its first record'),
    });
    expect(await select(0, 2)).toMatchObject({ code: 1, err: expect.stringContaining('lacks 1 record') });
    expect(await select(2, 0, 1)).toMatchObject({ code: 0 });
  }));

async function pay(db: Db, requestId: string): Promise<void> {
  const writes = [{ type: 'increment', key: 'total' }] as const;
  await db.atomic({ writes }, { applyOnce: true, requestId });
}

test('the dump of a prefix has its request IDs, which a load renames with the keys', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    for (const name of ['k/', 'other/']) await pay(db.namespace(name), '1');
    const { out } = await run(cluster, ['dump', 'k/']);
    expect(out.match(/(?<="key":")[^"]+/g)).toEqual(['flotilla/request/k/1', 'k/total']);
    expect(await run(cluster, ['load', '-', '--prefix', 'new/'], out)).toMatchObject({ code: 0 });
    const copy = db.namespace('new/k/');
    expect([await copy.settle('1'), (await copy.get('total'))?.text()]).toEqual(['applied', '1']);
  }));

test.each(['k/', 'k/total', ''])(
  'a load of "%s" does not undo later requests unless it is told to',
  (prefix) =>
    start().drive(async (cluster) => {
      const root = await cluster.connect();
      const db = root.namespace('k/');
      await root.putMany([
        ['a', '0'],
        ['k/total', '0'],
      ]);
      const dumps = [];
      for (const id of ['1', '2']) {
        dumps.push((await run(cluster, ['dump', prefix])).out);
        await pay(db, id);
      }
      const { version } = await root.put('a', 'later');
      for (const out of dumps)
        for (const flags of [[], ['--if-absent'], ['--plan']])
          expect(await run(cluster, ['load', '-', ...flags], out)).toMatchObject({
            code: 1,
            err: expect.stringMatching(
              /differ in the request IDs.*--keep-request-ids.*stay lost.*Nothing was/,
            ),
          });
      expect([(await root.get('a'))?.version, (await db.get('total'))?.text()]).toEqual([version, '2']);
      expect(await run(cluster, ['load', '-', '--keep-request-ids'], dumps[1])).toMatchObject({ code: 0 });
      expect((await db.get('total'))?.text()).toBe('1');
      const { out } = await run(cluster, ['dump', prefix]);
      await db.settle('cancelled');
      expect(await run(cluster, ['load', '-'], out)).toMatchObject({ code: 0 });
    }),
);

test('a copy needs a choice if it would part keys from their request IDs', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    await pay(db.namespace('k/'), 'order:1');
    await db.put('used/k/total', '0');
    await db.settle('cancelled/k/order:1');
    const copy = async (prefix: string, to: string) => {
      const { out } = await run(cluster, ['dump', prefix]);
      return (await run(cluster, ['load', '-', '--if-absent', '--prefix', to], out)).err;
    };
    for (const to of ['used/', 'cancelled/']) expect(await copy('k/', to)).toContain(`IDs of "${to}k/"`);
    expect([await copy('k/', 'new/'), await copy('k/total', 'part/')]).toEqual(['', '']);
  }));

test.each(['bare', 'shop/payment/2'])('the later ID %s needs a choice unless the target is unused', (id) =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    await db.put('shop/account/ada', '0');
    await pay(db.namespace('shop/account/'), '1');
    const { out } = await run(cluster, ['dump', 'shop/account/']);
    const load = async (input: string, ...flags: string[]) =>
      (await run(cluster, ['load', '-', ...flags], input)).err;
    for (const _ of ['first', 'repeated']) expect(await load(out, '--prefix', 'copy/')).toBe('');
    await db.deleteRange({ prefix: 'flotilla/request/copy/' });
    expect(await load(out)).toBe('');
    await pay(db, id);
    const refusal = /any request can have changed.*--keep-request-ids/;
    expect(await load(out, '--prefix', 'shop/import/')).toBe('');
    expect(await load(out, '--prefix', 'shop/import/')).toMatch(refusal);
    expect(await load(out, '--prefix', 'shop/import/', '--if-absent')).toBe('');
    expect(await load(out)).toMatch(refusal);
    await db.deleteRange({ prefix: 'shop/account/' });
    expect(await load(out, '--if-absent')).toMatch(refusal);
    expect(await db.count({ prefix: 'shop/account/' })).toBe(0);
    expect(await load(out.replace(/"cluster":"[^"]*"/, '"cluster":"other"'))).toBe('');
    expect(await load('{"key":"shop/account/ada","value":"1"}')).toBe('');
  }),
);
