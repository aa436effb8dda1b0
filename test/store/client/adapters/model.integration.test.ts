import { FlotillaLevel } from '@flotilla/client/level';
import { describe, expect, test } from 'vitest';
import { firstSeed as seed } from '../../../support/seeds.ts';
import {
  adapters,
  type Change,
  digest,
  intercept,
  LEASE_MS,
  large,
  MIB,
  openLevel,
  withScene,
} from './fixture.ts';

const subjects: typeof adapters = [
  ...adapters,
  ['level without atomic batches', (db) => openLevel(db, false)],
];

describe.each(['hash', 'range'] as const)(`in the %s layout (FLOTILLA_SEED=${seed})`, (layout) => {
  const options = { seed, layout };

  test.each(subjects)('%s behaves like a map under calls that are not awaited', (name, open) =>
    withScene(async ({ db, cluster, fireTimers }) => {
      if (layout === 'range') for (const at of ['keyv/a/c', 'level/a/c']) await db.admin.splitAt(at);
      const subject = await open(cluster.advance(20).then(() => db));
      const model = new Map<string, string>();
      const keys = ['', 'b', 'c', '{d}', 'é'.repeat(name === 'keyv' ? 600 : 1)];
      const pick = <T>(items: readonly T[]): T => items[Math.floor(cluster.random() * items.length)] as T;
      const actual: Promise<unknown>[] = [];
      const expected: unknown[] = [];
      const check = (call: Promise<unknown>, result: unknown): void => {
        actual.push(call.then(digest, String));
        expected.push(digest(result));
      };
      const write = (call: Promise<unknown>, changes: readonly Change[]): void => {
        check(
          call.then(() => 'written'),
          'written',
        );
        for (const [key, value] of changes) {
          if (value === undefined) model.delete(key);
          else model.set(key, value);
        }
      };
      const compareAll = async (): Promise<void> =>
        expect((await subject.list()).map(digest).sort()).toEqual([...model].map(digest).sort());

      for (let step = 0; step < 600; step++) {
        const key = pick(keys);
        const some = [key, pick(keys), pick(keys)];
        const value = cluster.random() < 0.04 ? large(`${step}`) : `${step}`;
        const choice = 100 * cluster.random();
        if (choice < 30) write(subject.set(key, value), [[key, value]]);
        else if (choice < 60) check(subject.get(key), model.get(key));
        else if (choice < 70) {
          const existed = model.delete(key);
          check(subject.delete(key), name === 'keyv' ? existed : undefined);
        } else if (choice < 77) {
          const changes = some.map((each): Change => [each, pick([value, `batch ${step}`, undefined])]);
          write(subject.batch(changes), changes);
        } else if (choice < 82)
          check(
            subject.getMany(some),
            some.map((each) => model.get(each)),
          );
        else if (choice < 86) check(subject.has(key), model.has(key));
        else if (choice < 88)
          write(
            subject.clear(),
            keys.map((each) => [each, undefined]),
          );
        else if (choice < 90) await compareAll();
        else if (choice < 92) write(fireTimers(), []);
        else await cluster.advance(pick([1, 3, 20]));
      }
      expect(await Promise.all(actual)).toEqual(expected);
      await compareAll();
      await subject.close();
      // A large value has an owner record and two parts.
      expect(await db.count()).toBe(
        model.size + 3 * [...model.values()].filter(({ length }) => length > MIB).length,
      );
    }, options),
  );

  test('overlapping clears of ranges keep their place among other calls', () =>
    withScene(async ({ db, cluster }) => {
      const level = new FlotillaLevel(db, 'a');
      const model = new Map<string, string>();
      const below = (count: number): number => Math.floor(cluster.random() * count);
      const calls: Promise<unknown>[] = [];
      for (let step = 0; step < 300; step++) {
        const [key, other, gte, lt] = [`${below(9)}`, `${below(9)}`, `${below(9)}`, `${below(10)}`];
        model.set(key, `${step}`);
        calls.push(level.put(key, `${step}`), expect(level.get(other)).resolves.toBe(model.get(other)));
        const limit = [1, 2, Infinity, Infinity][below(4)] as number;
        const cleared = [...model.keys()].filter((each) => gte <= each && each < lt).sort();
        for (const each of cleared.slice(0, limit)) model.delete(each);
        calls.push(level.clear({ gte, lt, limit }));
        if (below(4) === 0) await cluster.advance(below(100));
      }
      expect(new Map(await level.iterator().all())).toEqual(model);
      await Promise.all(calls);
    }, options));

  test.each(adapters)(
    'a writer of %s that is killed at any step leaves a whole value and no parts',
    { tags: 'release' },
    (_, open) =>
      withScene(async ({ db, cluster, fireTimers }) => {
        const survivor = await open(db);
        let current = large('first');
        await survivor.set('key', current);
        // The transactions write the owner record, each of two parts, and the reference.
        for (const step of [1, 2, 3, 4]) {
          for (const isInFlight of [true, false]) {
            const victim = cluster.client();
            const value = large(`${step} ${isInFlight}`);
            const killed = Promise.withResolvers<void>();
            intercept(victim, 'atomic', step, async (send) => {
              const sent = send().catch(() => {});
              await (isInFlight ? cluster.advance(4 * cluster.random()) : sent);
              killed.resolve(victim.close());
              await new Promise(() => {});
            });
            void (await open(victim)).set('key', value);
            await killed.promise;
            await cluster.advance(15_000);
            await fireTimers();
            const allowed = step < 4 ? [current] : isInFlight ? [current, value] : [value];
            current = (await survivor.get('key')) ?? '';
            expect(allowed.map(digest)).toContain(digest(current));
          }
        }
        expect(await db.count()).toBeGreaterThan(10);
        await cluster.advance(1.1 * LEASE_MS);
        await (await open(db)).has('key');
        await fireTimers();
        expect(await db.count()).toBe(4);
        expect(digest(await survivor.list())).toBe(digest([['key', current]]));
      }, options),
  );
});
