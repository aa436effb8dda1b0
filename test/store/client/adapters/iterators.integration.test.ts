import type { Db } from '@flotilla/client';
import { FlotillaLevel } from '@flotilla/client/level';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { digest, large, MIB, withScene } from './fixture.ts';

const LOST = { code: 'FLOTILLA_SNAPSHOT_LOST' };

async function openLevel(db: Db, name = 'a'): Promise<FlotillaLevel> {
  const level = new FlotillaLevel(db, name);
  await level.open();
  return level;
}

test.each(['', '{app}/'])(
  'an iterator in the namespace "%s" sees exactly the earlier writes, even if none is awaited',
  (namespace) =>
    withScene(async ({ db }) => {
      const level = await openLevel(db.namespace(namespace));
      const writes = [level.put('a', '0'), level.put('a', '1'), level.put('b', '1')];
      const first = level.iterator();
      writes.push(level.put('a', '2'), level.del('b'), level.put('c', '2'));
      const second = level.iterator();
      writes.push(level.clear());
      await Promise.all(writes);
      expect(await first.next()).toEqual(['a', '1']);
      first.seek('a');
      expect((await first.all()).join(' ')).toBe('a,1 b,1');
      expect((await second.all()).join(' ')).toBe('a,2 c,2');
      expect(await level.keys().all()).toEqual([]);
    }),
);

test('between any writes and seeks, an iterator returns the entries of its creation', () =>
  withScene(async ({ db }) => {
    const key = fc.constantFrom(...'abcdefg');
    const action = fc.constantFrom(
      'put',
      'del',
      'batch',
      'clear',
      'clearOne',
      'seek',
      'next',
      'next',
      'next',
    );
    const options = fc.record({ reverse: fc.boolean(), limit: fc.constantFrom<number>(-1, 1, 3) });
    let runs = 0;
    const scene = fc.asyncProperty(
      fc.uniqueArray(key, { minLength: 2 }),
      options,
      fc.array(fc.tuple(action, key), { minLength: 8, maxLength: 16 }),
      async (keys, { reverse, limit }, steps) => {
        const level = await openLevel(db, `run${runs++}`);
        await level.batch(keys.map((each) => ({ type: 'put', key: each, value: 'old' })));
        const all = reverse ? keys.toSorted().reverse() : keys.toSorted();
        let [ahead, remaining] = [[...all], limit];
        const iterator = level.iterator({ reverse, limit });
        for (const [step, at] of steps) {
          if (step === 'put') await level.put(at, 'new');
          else if (step === 'del') await level.del(at);
          else if (step === 'batch') await level.batch().del(at).put(`${at}2`, 'new').write();
          else if (step === 'clear') await level.clear({ gte: at });
          else if (step === 'clearOne') await level.clear({ gte: at, limit: 1 });
          else if (step === 'seek') {
            iterator.seek(at);
            ahead = all.filter((each) => (reverse ? each <= at : each >= at));
          } else {
            const expected = remaining === 0 ? undefined : ahead.shift();
            if (expected !== undefined) remaining--;
            expect(await iterator.next()).toEqual(expected && [expected, 'old']);
          }
        }
        expect((await iterator.all()).map(([each]) => each)).toEqual(
          remaining < 0 ? ahead : ahead.slice(0, remaining),
        );
      },
    );
    await fc.assert(scene, { seed: 1, numRuns: 30 });
  }));

test('an iterator returns a large value after its parts have been collected', () =>
  withScene(async ({ db }) => {
    const level = await openLevel(db);
    for (const key of ['a', 'b']) await level.put(key, large(key));
    const iterator = level.values({ reverse: true });
    await level.del('a');
    await level.clear();
    expect(await db.count()).toBe(0);
    expect(digest(await iterator.all())).toBe(digest([large('b'), large('a')]));
  }));

test('a write reads nothing unless an open iterator can reach its key', () =>
  withScene(async ({ db }) => {
    const level = await openLevel(db);
    await level.put('a', '1');
    const get = vi.spyOn(db, 'get');
    await level.keys().all();
    await level.keys({ limit: 1 }).next();
    const other = level.keys({ gte: 'b' });
    await level.put('a', '2');
    expect(get).not.toHaveBeenCalled();
    for (const value of ['1', '2']) await level.put('b', value);
    expect(get).toHaveBeenCalledOnce();
    expect(await other.all()).toEqual([]);
  }));

test('an iterator keeps 1 MiB of what it has passed, and refuses a seek to the rest', () =>
  withScene(async ({ db }) => {
    const level = await openLevel(db);
    await level.put('a', 'x'.repeat(MIB));
    for (const key of ['b', 'c', 'd']) await level.put(key, 'old');
    const iterator = level.values();
    await iterator.next();
    await iterator.nextv(2);
    for (const key of ['a', 'b', 'd']) await level.put(key, 'new');
    expect(() => iterator.seek('b')).toThrow(expect.objectContaining(LOST));
    iterator.seek('c');
    expect(await iterator.all()).toEqual(['old', 'old']);
  }));

test('beyond 64 MiB, the iterator that keeps most fails, and the write succeeds', () =>
  withScene(async ({ db, warnings }) => {
    const level = await openLevel(db);
    await level.put('a', large('old', 4 * MIB));
    const [keys, ...values] = [level.keys(), ...Array.from({ length: 16 }, () => level.values())];
    await level.del('a');
    const results = await Promise.allSettled(values.map((each) => each.next()));
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: LOST }]);
    expect(warnings).toEqual([expect.stringContaining('exceed 64 MiB')]);
    expect([await keys?.all(), await level.has('a')]).toEqual([['a'], false]);
  }));

test('only the latest 16 iterators that have ended can seek after a write', () =>
  withScene(async ({ db }) => {
    const level = await openLevel(db);
    const [first, second, ...others] = Array.from({ length: 17 }, () => level.keys());
    for (const each of [first, second, ...others]) await each?.next();
    await level.put('a', '1');
    expect(() => first?.seek('a')).toThrow(expect.objectContaining(LOST));
    second?.seek('a');
    expect(await second?.all()).toEqual([]);
  }));
