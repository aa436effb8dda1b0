import { must } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { MemoryObjectStore } from '@flotilla/ports/testing';
import { describe, expect, test } from 'vitest';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import {
  COLD_BYTES,
  coldBytes,
  configure,
  expectValues,
  FIRST,
  finished,
  run,
  sleep,
  start,
  statusWhen,
  storedBytes,
  withColdValues,
} from './cold-cluster.ts';

describe('a change of destination', () => {
  function addDestination(cluster: ClusterFixture): MemoryObjectStore {
    const next = new MemoryObjectStore(cluster.time);
    for (const { otherDestinations } of cluster.stores) otherDestinations.set('/next', next);
    return next;
  }

  async function recallAll(cluster: ClusterFixture, db: Db): Promise<void> {
    await db.admin.tierRecall('');
    await statusWhen(cluster, db, (status) => coldBytes(status) === 0);
  }

  test('needs all values recalled, but not the former destination, whose objects it leaves', () =>
    withColdValues(async (db, cluster) => {
      const { objectStore } = cluster;
      const next = addDestination(cluster);
      await expect(db.admin.tierInit('/next')).rejects.toThrow('the rule for "old/" offloads');
      await db.admin.tierUnset('old/');
      await expect(db.admin.tierInit('/next')).rejects.toThrow('has cold values');
      await recallAll(cluster, db);
      objectStore.isDown = true;
      await db.admin.tierInit('/next', { plan: true });
      expect([next.objects.size, (await db.admin.tierStatus()).destination]).toEqual([0, '/cold']);
      expect((await db.admin.tierInit('/next')).message).toMatch(/objects in \/cold\/.* are left in place/);
      objectStore.isDown = false;
      const before = { ...objectStore.requests };
      await db.admin.tierSet('old/', 0);
      expect((await run(cluster, db)).collection?.objectBytes).toBe(COLD_BYTES);
      await expectValues(db);
      expect([storedBytes(cluster), objectStore.requests]).toEqual([COLD_BYTES, before]);
    }));

  test('ends a conflict, and a return deletes nothing before a takeover', () =>
    withColdValues(async (db, cluster) => {
      const next = addDestination(cluster);
      const conflict = `${cluster.store('s1').node.clusterId}/claims/000000000000-conflict`;
      cluster.objectStore.objects.set(conflict, new Uint8Array(0));
      const recall = async () => finished(cluster, db, await db.admin.tierRecall(''));
      expect((await recall()).collectionProblem).toContain('take-over');
      await db.admin.tierInit('/next');
      await db.admin.tierSet('old/', 0);
      expect(coldBytes(await run(cluster, db))).toBe(COLD_BYTES);
      expect((await recall()).collectionProblem).toBeUndefined();
      expect([...next.objects.keys()].filter((name) => name.includes('/values/'))).toEqual([]);

      const { collectionProblem } = await finished(cluster, db, await db.admin.tierInit('/cold'));
      expect([collectionProblem, storedBytes(cluster)]).toEqual([
        expect.stringContaining('take-over'),
        COLD_BYTES,
      ]);
      await finished(cluster, db, await db.admin.tierTakeOver());
      expect(storedBytes(cluster)).toBe(0);
    }));

  test('waits for the watch events that have cold previous values', () =>
    withColdValues(async (db, cluster) => {
      addDestination(cluster);
      await db.admin.policy({ watchRetentionMs: 60_000 });
      await db.watch({ key: FIRST, previous: true }).ready;
      await db.delete(FIRST);
      await recallAll(cluster, db);
      await expect(db.admin.tierInit('/next')).rejects.toThrow('watch events');
      cluster.run(130_000);
      expect((await db.admin.tierInit('/next')).changed).toBe(true);
    }));

  test('waits for a backup, whose images may have stubs', () =>
    withColdValues(async (db, cluster) => {
      addDestination(cluster);
      cluster.objectStore.isDown = true;
      const backup = db.admin.backup({ to: memoryStore() });
      await sleep(cluster, 500);
      await db.deleteRange({ prefix: 'old/' });
      await db.admin.tierUnset('old/');
      await expect(db.admin.tierInit('/next')).rejects.toThrow('backed up');
      cluster.objectStore.isDown = false;
      await backup;
      expect((await db.admin.tierInit('/next')).changed).toBe(true);
    }));

  test('waits for a move, whose staged copy may have stubs', () =>
    withColdValues(async (db, cluster) => {
      const { owner } = must(cluster.config.shards[0], 'a shard');
      for (const key of cluster.keys(0, 3, 'padding')) await db.put(key, new Uint8Array(70_000));
      await db.admin.policy({ moveBytesPerSecond: 1 });
      const { configNumber: id } = await db.admin.move(0, 3 - owner);
      cluster.until(() => cluster.shardOf(owner, 0)?.openExport !== undefined);
      await db.admin.pause(id);
      await db.deleteRange({ prefix: 'old/' });
      await db.admin.tierUnset('old/');
      await expect(db.admin.tierInit('/next')).rejects.toThrow('shard 0 is being moved');
    }));

  test('waits for an offload in flight, and then finds its stubs', () =>
    start({ uploadLifeMs: 10_000 }).drive(async (cluster) => {
      const db = await configure(cluster);
      addDestination(cluster);
      cluster.objectStore.delayMs = 500;
      await db.admin.tierRun();
      cluster.until(() => storedBytes(cluster) > 0);
      await db.admin.tierUnset('old/');
      expect(coldBytes(await db.admin.tierStatus())).toBe(0);
      await expect(db.admin.tierInit('/next')).rejects.toThrow('has cold values');
      await expectValues(db);
    }));
});

test('a destination is accepted only if every store sees the same objects there', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    const store = must(
      cluster.stores.findLast((each) => each !== cluster.leader(0)),
      'a follower',
    );
    const restart = (objectStore: MemoryObjectStore): void => {
      store.crash();
      store.objectStore = objectStore;
      store.start();
      cluster.run(1_000);
    };
    await expect(db.admin.tierInit('s3://user:secret@bucket')).rejects.toThrow('without credentials');
    expect(cluster.objectStore.requests.put).toBe(0);
    store.crash();
    await expect(db.admin.tierInit('/cold')).rejects.toThrow(`store ${store.id} does not answer`);
    restart(new MemoryObjectStore(cluster.time));
    await expect(db.admin.tierInit('/cold')).rejects.toThrow(`store ${store.id} cannot use /cold`);
    expect([(await db.admin.tierStatus()).destination, store.node.stats().tiering]).toEqual([
      undefined,
      undefined,
    ]);
    restart(cluster.objectStore);
    await db.admin.tierInit('/cold', { plan: true });
    expect(cluster.objectStore.objects.size).toBe(0);
    await db.admin.tierInit('/cold');
    expect([(await db.admin.tierStatus()).destination, cluster.objectStore.objects.size]).toEqual([
      '/cold',
      1,
    ]);
  }));
