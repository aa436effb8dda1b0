import { expect, expectTypeOf, test } from 'vitest';
import { FlotillaLevel } from '../adapters/level.ts';
import type { PlanOptions } from '../admin/options.ts';
import type { CallOptions } from '../promise-operations.ts';
import { FacadeHarness } from '../testing/facade-harness.ts';
import { settleRules } from '../transactions/option-rules.ts';
import { checkOptions, type OptionTable } from './check.ts';
import { adminPlanRules } from './rules.ts';
import { CONDITIONS } from './write.ts';

test('a table has exactly the options of its type, and of each member of a union', () => {
  type Options = ({ key: string } | { prefix: string }) & { limit?: number };
  expectTypeOf<keyof OptionTable<Options>>().toEqualTypeOf<'key' | 'prefix' | 'limit'>();
  expectTypeOf<{ key: 'value'; prefix: 'value' }>().not.toExtend<OptionTable<Options>>();
});

test('a call cannot be checked with rules that lack one of its options', () => {
  const given: CallOptions & { ttl?: number } = { ttl: 1 };
  // @ts-expect-error: the rules have no `ttl`.
  expect(() => checkOptions('a call', given, settleRules)).toThrow('"ttl" is not an option');
});

test('the shared rules of admin methods have the options of those methods', () => {
  expectTypeOf(adminPlanRules.options).toEqualTypeOf<OptionTable<PlanOptions>>();
});

test.each(CONDITIONS.split(' '))('%s is refused by each write that cannot check it', async (condition) => {
  const harness = new FacadeHarness();
  await using db = await harness.connect();
  const options: object = { [condition]: 1 };
  const calls = [
    () => db.putMany([['key', '1']], options),
    () => db.deleteMany(['key'], options),
    () => db.deleteRange({ prefix: 'key', ...options }),
    () => db.transaction(async (tx) => tx.put('key', '1', options)),
    () => db.transaction(async (tx) => tx.append('key', '1', options)),
    () => db.transaction(async (tx) => tx.increment('key', 1, options)),
    () => db.json('').update('key', () => 1, options),
    () => db.json('').increment('key', 1, options),
  ];
  for (const call of calls)
    expect((await harness.failureOf(call())).message).toContain(`"${condition}" is not an option`);
});

// biome-ignore lint/suspicious/noExplicitAny: these calls come from programs without type checking.
test.each<[(db: any) => unknown, string]>([
  [(db) => db.get('k', { traceId: 7 }), '"traceId" is not an option of a read'],
  [(db) => db.get('k', { traceId: undefined }), '"traceId" is not an option of a read'],
  [(db) => db.get('k', 'stale'), 'must be an object'],
  [(db) => db.delete('k', { ttl: 5 }), '"ttl" is not an option'],
  [(db) => db.persist('k', { ttl: 5 }), '"ttl" is not an option'],
  [(db) => db.expire('k', 5, { previous: true }), '"previous" is not an option'],
  [(db) => db.deleteRange({ from: 'a', to: undefined }), 'to is undefined'],
  [(db) => db.deleteRange({ from: undefined, to: 'b' }), 'from is undefined'],
  [(db) => db.deleteRange({ from: 'a', to: null }), 'the end of a range must be a string'],
  [(db) => db.deleteRange({ from: 'a', end: undefined }), 'use "to"'],
  [(db) => db.namespace('a/').deleteRange({ prefix: undefined }), 'prefix is undefined'],
  [(db) => new FlotillaLevel(db, 'a').clear({ gte: 'a', lt: undefined }), 'lt is undefined'],
  [(db) => new FlotillaLevel(db, 'a').clear({ limit: Number.NaN }), 'limit must be a whole number'],
  [(db) => new FlotillaLevel(db, 'a').sublevel('b').sublevel('c').clear({ lt: null }), 'lt is null'],
  [(db) => new FlotillaLevel(db, 'a').clear({ prefix: 'a' } as never), '"prefix" is not an option'],
  [(db) => db.put('k', '', { ttl: 1e18 }), 'below 2^53'],
  [(db) => db.count({ withTtl: true }), '"withTtl" is not an option of count'],
  [(db) => db.namespace('a/', { ttl: 5 }), 'it has no options'],
  [(db) => db.election('a', { ttl: 5 }), 'it has no options'],
  [(db) => db.election('a').observe({ timeout: 5 }).next(), 'use signal'],
  [(db) => db.transaction(async () => {}, { readOnly: true }), 'a transaction that calls no write'],
  [(db) => db.begin({ results: 1 }), 'results: true'],
  [(db) => db.begin({ requestId: 'a' }), 'need applyOnce'],
  [(db) => db.begin({ requestTtl: 3_600_000, results: true }), 'need applyOnce'],
  [(db) => db.begin().commit({ applyOnce: true }), 'pass it to begin()'],
  [(db) => db.begin().put('k', 'v', { expireIn: 5 }), 'use "ttl"'],
  [(db) => db.begin().get('k', { read: 'stale' }), 'it has no options'],
  [(db) => db.begin().delete('k', { ifVersion: 1 }), 'use check()'],
  [(db) => db.json('').in(db.begin()).delete('k', { ifVersion: 1 }), 'use check()'],
  [(db) => db.queue('q').add('welcome', { to: 'ada' }), "use add({ name: 'welcome', to })"],
  [(db) => db.queue('q').work(() => {}, { limiter: {} }), '"limiter" is not an option of work'],
  [(db) => db.admin.status({ all: true }), '"all" is not an option of admin.status'],
  [(db) => db.admin.replace(1, { from: 'a', to: 'b', plan: true }), 'replace(gid, { from, to }, options)'],
  [(db) => db.admin.cancel({ moveId: 1, shards: 2 }), 'did you mean "shard"'],
  [(db) => db.close({ force: true }), '"force" is not an option of close'],
  [(db) => db.close(true), '{ drain: true }'],
  [(db) => db.close({ timeout: 5 }), 'add drain: true'],
  [(db) => db.namespace('a/').close({ drain: true }), 'a namespace cannot be closed'],
  [(db) => db.namespace('')[Symbol.asyncDispose](), 'a namespace cannot be closed'],
])('%s is refused', async (call, advice) => {
  const harness = new FacadeHarness();
  await using db = await harness.connect();
  await expect(harness.run(Promise.try(call, db))).rejects.toMatchObject({
    code: 'FLOTILLA_INVALID_ARGUMENT',
    message: expect.stringContaining(advice),
  });
});
