import { must, utf8Decode } from '@flotilla/base';
import { openBackup, type WatchEvent } from '@flotilla/client';
import { describe, expect, test } from 'vitest';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import {
  COLD_BYTES,
  counter,
  expectValues,
  FIRST,
  KEYS,
  SECOND,
  sleep,
  start,
  valueFor,
  withColdValues,
} from './cold-cluster.ts';

describe('reads', () => {
  test('a cold get makes one request, however many callers ask, and a scan one for each range', () =>
    withColdValues(async (db, cluster) => {
      const { requests } = cluster.objectStore;
      const before = requests.read;
      const records = await Promise.all(Array.from({ length: 100 }, () => db.get(FIRST)));
      expect(new Set(records.map((record) => record?.text()))).toEqual(new Set([valueFor(FIRST)]));
      await db.get(FIRST);
      expect([requests.read - before, counter(cluster, 'coldReads'), counter(cluster, 'cacheHits')]).toEqual([
        1, 101, 100,
      ]);
      await expectValues(db);
      expect(requests.read - before).toBeLessThanOrEqual(5);
    }));

  test('a local value does not wait for the cold ones in its batch, which need no cache to finish', () =>
    withColdValues(
      async (db, cluster) => {
        const { objectStore, time } = cluster;
        objectStore.delayMs = 400;
        const [before, startedAt] = [objectStore.requests.read, time.monoMs()];
        const cold = db.getMany(KEYS);
        await db.get('new');
        expect(time.monoMs() - startedAt).toBeLessThan(10);
        expect((await cold).map((record) => record?.text())).toEqual(KEYS.map(valueFor));
        expect(objectStore.requests.read - before).toBeLessThanOrEqual(4);
      },
      start({ cacheBytes: 0 }),
    ));

  test('reads finish with less memory than one value takes', () =>
    withColdValues(
      async (db, cluster) => {
        const { objectStore } = cluster;
        const read = objectStore.read.bind(objectStore);
        let [open, openMax] = [0, 0];
        objectStore.read = (name, offset, length, done) => {
          openMax = Math.max(openMax, ++open);
          read(name, offset, length, (result) => {
            open--;
            done(result);
          });
        };
        await Promise.all([expectValues(db), db.getMany(KEYS)]);
        expect(openMax).toBeLessThanOrEqual(new Set([cluster.leader(1), cluster.leader(2)]).size);
      },
      start({ cacheBytes: 0, readBytes: 1 }),
    ));

  test('an outage fails only the calls that need a cold value', () =>
    withColdValues(async (db, cluster) => {
      cluster.objectStore.isDown = true;
      expect([await db.exists(FIRST), await db.exists('old/'), await db.count({ prefix: 'old/' })]).toEqual([
        true,
        false,
        40,
      ]);
      await db.put(SECOND, 'replaced');
      expect(counter(cluster, 'failedRequests')).toBe(0);
      await expect(db.get(FIRST, { timeout: 200 })).rejects.toThrow('has not arrived from the object store');
      await expect(db.append(FIRST, '!', { timeout: 200 })).rejects.toThrow(
        'has not arrived from the object store',
      );
      const later = db.get(FIRST);
      await sleep(cluster, 100);
      cluster.objectStore.isDown = false;
      expect((await later)?.text()).toBe(valueFor(FIRST));
    }));

  test.each(['missing', 'corrupt'])('a %s value is an error that names its object', (kind) =>
    withColdValues(async (db, cluster) => {
      const { objects } = cluster.objectStore;
      const [name, bytes] = must(
        [...objects].find(([, each]) => utf8Decode(each).includes(FIRST)),
        'an object',
      );
      if (kind === 'missing') objects.delete(name);
      else bytes.fill(0, utf8Decode(bytes).indexOf(FIRST), utf8Decode(bytes).indexOf(FIRST) + 1);
      const error = { code: 'FLOTILLA_REFUSED', message: expect.stringContaining(`${kind}: object ${name}`) };
      for (const read of ['linearizable', 'follower', 'stale'] as const)
        await expect(db.get(FIRST, { read })).rejects.toMatchObject(error);
      const [append, put] = [db.append(FIRST, '!'), db.put('new', 'unaffected')];
      await expect(append).rejects.toMatchObject(error);
      await put;
      await expect(db.transaction(async (tx) => tx.append(FIRST, '!'))).rejects.toMatchObject(error);
      await expect(Array.fromAsync(db.scan({ prefix: 'old/' }))).rejects.toMatchObject(error);
      await expect(db.mirror({ prefix: 'old/' })).rejects.toMatchObject(error);
      cluster.run(6_000);
      const startedAt = cluster.time.monoMs();
      await expect(db.admin.backup({ to: memoryStore() })).rejects.toMatchObject({
        ...error,
        reason: 'cold-value-lost',
      });
      expect(cluster.time.monoMs() - startedAt).toBeLessThan(1_000);
      const checks = await Promise.all([0, 1, 2, 3].map((shard) => db.admin.verifyCold(shard)));
      expect(checks.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(COLD_BYTES);
      const problems = checks.flatMap((check) =>
        check.problems.map((each) => ({ ...each, key: utf8Decode(each.key) })),
      );
      expect(problems).toContainEqual({ key: FIRST, object: name, kind });
      if (kind === 'corrupt') expect(problems).toHaveLength(1);
      expect((await db.admin.status()).problems).toContainEqual(
        expect.objectContaining({ command: 'flotilla verify --cold' }),
      );

      const watch = db.watch({ key: FIRST, previous: true });
      await watch.ready;
      await db.put(FIRST, 'rewritten');
      expect((await watch[Symbol.asyncIterator]().next()).value).toMatchObject({
        key: FIRST,
        previousLost: true,
      });
      expect((await db.get(FIRST))?.text()).toBe('rewritten');
    }),
  );

  test('a watch omits only the previous values that are lost, and waits for the others during an outage', () =>
    withColdValues(
      async (db, cluster) => {
        const { objectStore } = cluster;
        const lost = KEYS.filter((_, at) => at % 3 === 0);
        for (const bytes of objectStore.objects.values())
          for (const at of lost.map((key) => utf8Decode(bytes).indexOf(key))) if (at >= 0) bytes[at] = 0;
        const watch = db.watch({ prefix: 'old/', previous: true });
        await watch.ready;
        objectStore.isDown = true;
        await Promise.all(
          [...KEYS, 'old/created'].map((key, at) =>
            at % 2 === 0 ? db.put(key, 'repaired') : db.delete(key),
          ),
        );
        await sleep(cluster, 2_000);
        objectStore.isDown = false;
        const events = new Map<string, unknown>();
        for await (const { key, previous, previousLost } of watch)
          if (events.set(key, previousLost ?? (previous && utf8Decode(previous))).size > KEYS.length) break;
        expect(events).toEqual(
          new Map<string, unknown>(KEYS.map((key) => [key, lost.includes(key) || valueFor(key)])).set(
            'old/created',
            undefined,
          ),
        );
        const checks = await Promise.all([0, 1, 2, 3].map((shard) => db.admin.verifyCold(shard)));
        expect(checks.flatMap(({ problems }) => problems)).toEqual([]);
        expect(checks.reduce((sum, { lostPreviousValues = 0 }) => sum + lostPreviousValues, 0)).toBe(
          lost.length,
        );
      },
      start({ cacheBytes: 0 }),
    ));

  test('a watch passes more lost values than a slow object store can confirm in a few seconds', () =>
    withColdValues(
      async (db, cluster) => {
        const stop = new AbortController();
        cluster.time.set(120_000, () => stop.abort());
        const watch = db.watch({ prefix: 'old/', previous: true, signal: stop.signal });
        await watch.ready;
        cluster.objectStore.objects.clear();
        cluster.objectStore.delayMs = 1_000;
        await db.deleteRange({ prefix: 'old/' });
        const flags: unknown[] = [];
        for await (const { previousLost } of watch) if (flags.push(previousLost) === KEYS.length) break;
        expect(flags).toEqual(KEYS.map(() => true));
      },
      start({ readBytes: 1 }),
    ));

  test('a read whose object was deleted after an overwrite reads again', () =>
    withColdValues(async (db, cluster) => {
      const { objectStore } = cluster;
      objectStore.delayMs = 30;
      objectStore.objects.clear();
      const read = db.get(FIRST);
      await sleep(cluster, 10);
      await db.put(FIRST, 'rewritten');
      expect([(await read)?.text(), counter(cluster, 'corruptReads')]).toEqual(['rewritten', 0]);
    }));

  test('watches and backups receive the values', async () => {
    const to = memoryStore();
    let id = '';
    await withColdValues(async (db) => {
      const watch = db.watch({ key: FIRST, previous: true });
      await watch.ready;
      await db.put(FIRST, valueFor(FIRST));
      const { previous } = (await watch[Symbol.asyncIterator]().next()).value as WatchEvent;
      expect(utf8Decode(must(previous, 'the previous value'))).toBe(valueFor(FIRST));
      ({ id } = await db.admin.backup({ to }));
    });
    await start().drive(async (cluster) => {
      const db = await cluster.connect();
      // Every cluster has the same cluster ID.
      await db.admin.restore({ from: { ...(await openBackup(to, id)), clusterId: 'lost' } });
      await expectValues(db);
    });
  });
});
