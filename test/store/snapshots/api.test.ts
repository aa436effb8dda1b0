import { ClosedError, InvalidArgumentError, type SnapshotOptions } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { expectAll, fill, KEYS, openPins, withKeys } from './fixture.ts';

afterEach(() => vi.restoreAllMocks());

test('a snapshot shows no later put, delete or insert, and its close frees the pins', () =>
  withKeys(async (db, cluster) => {
    const snapshot = await db.snapshot({ prefix: 'a/' });
    await fill(db, 'new');
    await Promise.all([db.delete('a/10'), db.put('a/later', '')]);
    await expectAll(snapshot);
    expect(await snapshot.get('a/later')).toBeUndefined();
    const last = await Array.fromAsync(snapshot.keys({ reverse: true, limit: 3 }), ({ key }) => key);
    expect(last).toEqual(KEYS.slice(-3).toReversed());
    expect(openPins(cluster)).toBe(2);
    const pending = snapshot.get('a/10');
    await snapshot.close();
    await expect(pending).rejects.toThrow(ClosedError);
    await expect(snapshot.count()).rejects.toThrow(ClosedError);
    await snapshot.close();
    cluster.run(5);
    expect(openPins(cluster)).toBe(0);
  }));

test('a record that expires after the opening remains, and one that expired before is absent', () =>
  withKeys(async (db, cluster) => {
    await Promise.all([db.put('t/early', '', { ttl: 100 }), db.put('t/late', '', { ttl: 1_000 })]);
    cluster.run(200);
    await using snapshot = await db.snapshot({ prefix: 't/' });
    cluster.run(3_000);
    expect(await db.count({ prefix: 't/' })).toBe(0);
    expect(await Array.fromAsync(snapshot.keys(), ({ key }) => key)).toEqual(['t/late']);
  }));

test('values that exceed one reply are read in full', () =>
  withKeys(async (db) => {
    const large = 'x'.repeat(600_000);
    const keys = KEYS.slice(0, 10).map((key) => `{large}${key}`);
    await db.putMany(keys.map((key) => [key, large]));
    await using snapshot = await db.snapshot({ prefix: '{large}' });
    await db.deleteMany(keys.slice(0, 5));
    for (const records of [await snapshot.getMany(keys), await Array.fromAsync(snapshot.scan())])
      expect(records.map((record) => record?.text() === large)).toEqual(keys.map(() => true));
  }));

test('the snapshot of a namespace takes and returns keys without its prefix', () =>
  withKeys(async (db) => {
    await db.put('b', 'outside');
    await using snapshot = await db.namespace('a/').snapshot({ prefix: '' });
    await fill(db, 'new');
    expect((await snapshot.get('10'))?.text()).toBe('old');
    expect(await Array.fromAsync(snapshot.keys(), ({ key }) => `a/${key}`)).toEqual(KEYS);
  }));

test('a read outside the prefixes is invalid, and leaves the snapshot open', () =>
  withKeys(async (db) => {
    await using snapshot = await db.snapshot({ prefixes: ['a/', 'c/'] });
    for (const read of [
      () => snapshot.get('b'),
      () => snapshot.getMany(['a/10', 'a']),
      () => snapshot.count(),
      () => snapshot.count({ from: 'a/', to: 'c0' }),
      () => Array.fromAsync(snapshot.scan({ prefix: 'a' })),
      () => Array.fromAsync(snapshot.keys({ from: 'c/' })),
    ])
      await expect(read()).rejects.toThrow("is not within one of the snapshot's prefixes");
    await expectAll(snapshot);
  }));

test('bad options are refused before anything is pinned', () =>
  withKeys(async (db, cluster) => {
    for (const options of [
      undefined,
      null,
      'a/',
      {},
      { prefix: 1 },
      { prefix: null },
      { prefix: 'x'.repeat(100_000) },
      { prefix: 'a/', prefixes: ['a/'] },
      { prefixes: [] },
      { prefixes: 'a/' },
      { prefixes: [undefined] },
      { prefixes: new Array(2) },
      { prefixes: Array.from({ length: 65 }, String) },
      { prefix: 'a/', from: 'a/1' },
      { prefix: 'a/', at: 1 },
      { prefix: 'a/', timeout: -1 },
    ])
      await expect(
        db.snapshot(options as SnapshotOptions),
        JSON.stringify(options)?.slice(0, 80),
      ).rejects.toThrow(InvalidArgumentError);
    expect(openPins(cluster)).toBe(0);
  }));

test('an abort at any step of the opening leaves no pin and no hold', () =>
  withKeys(async (db, cluster) => {
    const aborted = { code: 'FLOTILLA_ABORTED' };
    await expect(db.snapshot({ prefix: 'a/', signal: AbortSignal.abort() })).rejects.toMatchObject(aborted);
    for (let delayMs = 0.1; delayMs < 1.8; delayMs += 0.2) {
      const stop = new AbortController();
      cluster.time.set(delayMs, () => stop.abort());
      await expect(db.snapshot({ prefix: 'a/', signal: stop.signal })).rejects.toMatchObject(aborted);
      const startMs = cluster.time.monoMs();
      await fill(db, 'new');
      expect([cluster.time.monoMs() - startMs < 50, openPins(cluster)]).toEqual([true, 0]);
    }
  }));

test('an abort ends one read, and the signal of the opening none', () =>
  withKeys(async (db) => {
    const stop = new AbortController();
    await using snapshot = await db.snapshot({ prefix: 'a/', signal: stop.signal });
    const { signal } = stop;
    const reads = [
      snapshot.get('a/10', { signal }),
      snapshot.count({ signal }),
      Array.fromAsync(snapshot.scan({ signal })),
    ];
    stop.abort();
    await Promise.all(reads.map((read) => expect(read).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' })));
    await expectAll(snapshot);
  }));

test('closing the client ends its snapshots and openings, and frees their pins', () =>
  withKeys(async (db, cluster) => {
    const snapshot = await db.snapshot({ prefix: 'a/' });
    const opening = expect(db.snapshot({ prefix: 'a/' })).rejects.toThrow(ClosedError);
    await db.close();
    await opening;
    await expect(snapshot.get('a/10')).rejects.toThrow(ClosedError);
    await expect(db.snapshot({ prefix: 'a/' })).rejects.toThrow(ClosedError);
    cluster.run(5);
    expect(openPins(cluster)).toBe(0);
  }));
