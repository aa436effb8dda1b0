import { describe, expect, test } from 'vitest';
import {
  COLD_BYTES,
  coldBytes,
  counter,
  expectValues,
  FIRST,
  finished,
  SIZE,
  storedBytes,
  valueFor,
  withColdValues,
} from './cold-cluster.ts';

describe('recalls', () => {
  test('concurrent commands that need a value share one fetch', () =>
    withColdValues(async (db, cluster) => {
      const before = cluster.objectStore.requests.read;
      await Promise.all(Array.from({ length: 100 }, () => db.append(FIRST, '!')));
      expect((await db.get(FIRST))?.text()).toBe(valueFor(FIRST) + '!'.repeat(100));
      expect([cluster.objectStore.requests.read - before, counter(cluster, 'recalledBytes')]).toEqual([
        1,
        SIZE,
      ]);
    }));

  test('a recall needs room for the values under its prefix only, and empties the destination', () =>
    withColdValues(async (db, cluster) => {
      const store = cluster.store('s2');
      const { freeBytes } = store;
      store.freeBytes = 512 * 2 ** 20 + 1.2 * COLD_BYTES;
      cluster.run(1_500);
      await expect(db.admin.tierRecall('old/', { plan: true })).rejects.toThrow(
        /store s2 has .* to receive 39 KiB/,
      );
      expect(coldBytes(await finished(cluster, db, await db.admin.tierRecall('old/1')))).toBe(30 * SIZE);
      store.freeBytes = freeBytes;
      cluster.run(1_500);
      expect(coldBytes(await finished(cluster, db, await db.admin.tierRecall('')))).toBe(0);
      expect(storedBytes(cluster)).toBe(0);
      await expectValues(db);
    }));
});
