import { recoveredClusterId } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { TierReader } from '../../../packages/kv/src/tiering/tier-reader.ts';
import { recover } from '../../support/store/recovery.ts';
import {
  COLD_BYTES,
  expectValues,
  FIRST,
  finished,
  KEYS,
  run,
  SIZE,
  start,
  statusWhen,
  storedBytes,
  valueFor,
  withColdValues,
} from './cold-cluster.ts';

describe('collection', () => {
  test('one run rewrites sparse objects, also after a doubling, and leaves other names alone', () =>
    withColdValues(async (db, cluster) => {
      const { objectStore } = cluster;
      const foreign = `${cluster.store('s1').node.clusterId}/values/notes.txt`;
      objectStore.objects.set(foreign, new Uint8Array(0));
      objectStore.pageSize = 1;
      await db.admin.doubleShards({ from: 4 });
      const kept = KEYS.filter((_, at) => at % 2 === 0);
      await Promise.all(KEYS.filter((key) => !kept.includes(key)).map((key) => db.delete(key)));
      const { collection } = await run(cluster, db);
      expect(collection).toMatchObject({ objectBytes: COLD_BYTES / 2, unreferencedBytes: 0 });
      expect([storedBytes(cluster), objectStore.objects.has(foreign)]).toEqual([COLD_BYTES / 2, true]);
      await expectValues(db, kept);
    }));

  test('a collection finishes although each shard splits just before its slice, and keeps the objects of new shards', () =>
    withColdValues(
      async (db, cluster) => {
        await db.delete(FIRST);
        const references = TierReader.prototype.references;
        const boundaries = KEYS.slice(1, 6);
        let splitting: Promise<unknown> | undefined;
        // The last shard gives no slice until it has split again.
        using _ = vi.spyOn(TierReader.prototype, 'references').mockImplementation(function (
          this: TierReader,
          ...args
        ) {
          const key = boundaries[args[0].shard];
          if (key === undefined || args[0].shard < cluster.config.shards.length - 1)
            return references.apply(this, args);
          splitting = db.admin.splitAt(key);
          return undefined;
        });
        const { collection } = await run(cluster, db);
        await splitting;
        expect(collection).toMatchObject({ objectBytes: COLD_BYTES, unreferencedBytes: SIZE });
        await expectValues(db, KEYS.slice(1));
        expect(cluster.config.shards).toHaveLength(boundaries.length + 1);
      },
      start({}, 'range'),
    ));

  test('ranges of different depths are relocated, verified and recalled, and then allow another destination', () =>
    withColdValues(
      async (db, cluster) => {
        await db.admin.spread('old/', { shards: 4 });
        const kept = KEYS.filter((_, at) => at % 2 === 0);
        await Promise.all(KEYS.filter((key) => !kept.includes(key)).map((key) => db.delete(key)));
        expect((await run(cluster, db)).collection).toMatchObject({ objectBytes: COLD_BYTES / 2 });
        const checks = await Promise.all(cluster.config.shards.map((_, shard) => db.admin.verifyCold(shard)));
        expect(checks.reduce((sum, { values }) => sum + values, 0)).toBe(kept.length);
        await finished(cluster, db, await db.admin.tierRecall(''));
        expect((await db.admin.tierInit('/other')).changed).toBe(true);
        await expectValues(db, kept);
      },
      start({}, 'range'),
    ));

  test('the small objects of a trickle of writes are merged', () =>
    withColdValues(async (db, cluster) => {
      const counts: number[] = [];
      for (let pass = 0; pass < 16; pass++) {
        for (const shard of [0, 1, 2, 3])
          for (const key of cluster.keys(shard, 1, `old/${pass}/`)) await db.put(key, valueFor(key));
        counts.push((await run(cluster, db)).collection?.objects ?? 0);
      }
      expect(counts.slice(-3)).toEqual([30, 32, 2]);
      expect(storedBytes(cluster)).toBe(COLD_BYTES + 64 * SIZE);
      expect((await db.get(FIRST))?.text()).toBe(valueFor(FIRST));
    }));

  test('a cluster that has been recovered elsewhere neither deletes nor uploads', () =>
    withColdValues(async (db, cluster) => {
      const { clusterId } = cluster.store('s1').node;
      cluster.objectStore.objects.set(
        `${clusterId}/owners/${recoveredClusterId(clusterId, 1)}`,
        new Uint8Array(0),
      );
      await db.deleteRange({ prefix: 'old/' });
      await db.admin.tierRun();
      await statusWhen(
        cluster,
        db,
        ({ collectionProblem }) => collectionProblem?.includes('taken over') === true,
      );
      await db.put(FIRST, valueFor(FIRST));
      await db.admin.tierRun();
      await statusWhen(cluster, db, ({ groups }) =>
        groups.some(({ problem }) => problem?.includes('taken over')),
      );
      expect(storedBytes(cluster)).toBe(COLD_BYTES);
    }));

  test('a recovered cluster only reads the destination until it has taken it over', async () => {
    const cluster = start();
    const { objects, requests } = cluster.objectStore;
    await withColdValues((db) => db.close(), cluster);
    const { formerClusterId, clusterId } = recover(cluster, 's1');
    const before = [requests.put, requests.delete];
    await cluster.drive(async () => {
      const db = await cluster.connect();
      await expectValues(db);
      await db.deleteRange({ prefix: 'old/' });
      await db.admin.tierRun();
      cluster.run(5_000);
      expect(storedBytes(cluster)).toBe(COLD_BYTES);
      expect((await db.admin.tierStatus()).collectionProblem).toContain('flotilla tier take-over');
      await db.put(FIRST, valueFor(FIRST));
      await db.admin.tierRun();
      expect((await db.admin.tierTakeOver({ plan: true })).changed).toBe(true);
      cluster.run(5_000);
      expect([requests.put, requests.delete]).toEqual(before);

      const { collectionProblem } = await finished(cluster, db, await db.admin.tierTakeOver());
      expect([storedBytes(cluster), collectionProblem]).toEqual([SIZE, undefined]);
      expect(objects.has(`${formerClusterId}/owners/${clusterId}`)).toBe(true);
      expect((await db.admin.tierTakeOver()).changed).toBe(false);
      await expectValues(db, [FIRST]);
    });
  });

  test('of two recoveries of one cluster, the second deletes nothing until the first has been given up', async () => {
    const cluster = start();
    const { objects } = cluster.objectStore;
    await withColdValues((db) => db.close(), cluster);
    const { formerClusterId, clusterId } = recover(cluster, 's1');
    const other = `${formerClusterId}/owners/${recoveredClusterId(formerClusterId, 1)}`;
    objects.set(other, new Uint8Array(0));
    await cluster.drive(async () => {
      const db = await cluster.connect();
      await db.deleteRange({ prefix: 'old/' });
      const request = await db.admin.tierTakeOver();
      await statusWhen(cluster, db, ({ collectionProblem }) => collectionProblem?.includes(other) === true);
      // Its own marker stops the other cluster too.
      expect([storedBytes(cluster), objects.has(`${formerClusterId}/owners/${clusterId}`)]).toEqual([
        COLD_BYTES,
        true,
      ]);
      objects.delete(other);
      await finished(cluster, db, request);
      expect(storedBytes(cluster)).toBe(0);
    });
  });
});
