import { DeadlineError, InvalidArgumentError } from '@flotilla/client';
import { KeyvFlotilla } from '@flotilla/client/keyv';
import { FlotillaLevel } from '@flotilla/client/level';
import { describe, expect, test, vi } from 'vitest';
import { credentialOf, secure } from '../../../support/store/auth.ts';
import { ClusterFixture, TWO_GROUPS } from '../../../support/store/cluster.ts';
import { withClient } from '../fixture.ts';
import { adapters, digest, intercept, LEASE_MS, large, MIB, openLevel, withScene } from './fixture.ts';

const MARKER = '\xff\xffflotilla-parts-7c1e9b52d4a6f803/';
const FIRST_ID = `{${'1'.padStart(32, '0')}}0`;
/** The number of the transaction that writes the reference to two parts. */
const COMMIT = 4;
const [OLD, NEW] = [large('old'), large('new')];

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

describe.each(adapters)('%s', (name, open) => {
  const reserved = `${name}/a/${MARKER}`;

  test('has the documented layout', () =>
    withScene(async ({ db }) => {
      await (await open(db)).batch([
        ['full', large('x', MIB)],
        ['key', 'x'.repeat(MIB + 1)],
      ]);
      const records = await Array.fromAsync(db.scan(), ({ keyBytes, value }) =>
        [keyBytes, value].map((each) => (each.length < MIB ? Buffer.from(each).toString('latin1') : MIB)),
      );
      expect(records).toEqual([
        [`${name}/a/full`, MIB],
        [`${name}/a/key`, `${MARKER}${FIRST_ID} 1048577 3 2c70e12b7a0646f9`],
        [`${reserved}owner/${FIRST_ID}`, 'key'],
        [`${reserved}part/${FIRST_ID}/0`, MIB],
        [`${reserved}part/${FIRST_ID}/1`, 'x'],
      ]);
    }));

  test('replaces or deletes a large value with one request, and collects its parts later', () =>
    withScene(async ({ db, fireTimers }) => {
      const subject = await open(db);
      await subject.batch([
        ['a', OLD],
        ['b', OLD],
      ]);
      await fireTimers();
      const spies = (['put', 'delete', 'get', 'exists', 'scan', 'atomic'] as const).map((each) =>
        vi.spyOn(db, each),
      );
      await subject.set('a', 'small');
      await subject.delete('b');
      expect(await subject.get('a')).toBe('small');
      expect(spies.map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1, 0, 0, 0]);
      await fireTimers();
      expect(await db.count()).toBe(1);
    }));

  test('accumulates no parts in processes that end at once', () =>
    withScene(async ({ db }) => {
      for (const value of [OLD, NEW]) await (await open(db)).set('key', value);
      expect(await db.count()).toBe(4);
    }));

  test('reads the new value if the parts of the old one are collected meanwhile', () =>
    withScene(async ({ db, cluster }) => {
      const reader = await open(db);
      await reader.set('key', OLD);
      intercept(db, 'get', 3, async (send) => {
        await (await open(cluster.client())).set('key', NEW);
        return send();
      });
      expect(digest(await reader.get('key'))).toBe(digest(NEW));
    }));

  test('keeps the parts of an upload while another process clears', () =>
    withScene(async ({ db, cluster }) => {
      const other = await open(cluster.client());
      intercept(db, 'atomic', COMMIT, (send) => other.clear().then(send));
      await (await open(db)).set('key', NEW);
      expect(digest(await other.get('key'))).toBe(digest(NEW));
    }));

  test('keeps the parts of an upload that commits during a collection', () =>
    withScene(async ({ db, cluster }) => {
      const client = cluster.client();
      const other = await open(client);
      const examined = Promise.withResolvers<void>();
      const cleared = Promise.withResolvers<void>();
      intercept(db, 'atomic', COMMIT, (send) => {
        cleared.resolve(other.clear());
        return examined.promise.then(send);
      });
      const written = (await open(db)).set('key', NEW);
      intercept(client, 'exists', 1, (send) => {
        examined.resolve();
        return written.then(send);
      });
      await cleared.promise;
      expect(digest(await other.get('key'))).toBe(digest(NEW));
    }));

  test.each([3, COMMIT])('fails an upload that pauses before step %i until it is collected', (step) =>
    withScene(async ({ db, cluster, fireTimers }) => {
      const subject = await open(db);
      await subject.set('key', 'old');
      intercept(db, 'atomic', step, (send) =>
        cluster
          .advance(1.1 * LEASE_MS)
          .then(fireTimers)
          .then(send),
      );
      await expect(subject.set('key', NEW)).rejects.toMatchObject({
        retry: 'backoff',
        outcome: 'not-applied',
      });
      expect([await subject.get('key'), await db.count()]).toEqual(['old', 1]);
    }),
  );

  test.each([true, false])(
    'a commit with an unknown outcome is whole or never applies (applied: %s)',
    (isApplied) =>
      withScene(async ({ db, cluster, fireTimers }) => {
        const subject = await open(db);
        await subject.set('key', OLD);
        intercept(db, 'atomic', COMMIT, async (send) => {
          if (isApplied) await send();
          else
            cluster
              .advance(1_000)
              .then(send)
              .catch(() => {});
          throw new DeadlineError('no reply', { outcome: 'unknown' });
        });
        await expect(subject.set('key', NEW)).rejects.toMatchObject({ outcome: 'unknown' });
        await fireTimers();
        expect(digest(await subject.get('key'))).toBe(digest(isApplied ? NEW : OLD));
        expect(await db.count()).toBe(4);
      }),
  );

  test('reports a missing part', () =>
    withScene(async ({ db, warnings }) => {
      const subject = await open(db);
      await subject.set('damaged', OLD);
      await db.delete(bytes(`${reserved}part/${FIRST_ID}/1`));
      await expect(subject.get('damaged')).rejects.toMatchObject({ code: 'FLOTILLA_MISSING_PARTS' });
      await expect(subject.list()).rejects.toMatchObject({ code: 'FLOTILLA_MISSING_PARTS' });
      expect(warnings).toEqual([expect.stringContaining('write the key again')]);
    }));

  test('needs only a role for its own prefix', () =>
    ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }).drive(async (cluster) => {
      const root = await secure(cluster);
      await root.admin.auth.grantRole('alice', { read: [`${name}/a/`], write: [`${name}/a/`] });
      const subject = await open(cluster.connect(credentialOf('alice')));
      await subject.set('key', NEW);
      expect(digest(await subject.list())).toBe(digest([['key', NEW]]));
      await subject.clear();
      expect(await root.count()).toBe(0);
    }));
});

test("collections follow the client's clock, and end when it closes", () =>
  withClient(async (db, cluster) => {
    const closed = cluster.client();
    vi.spyOn(closed, 'waitingForTransfers').mockReturnThis();
    const scan = vi.spyOn(closed, 'scan');
    await new KeyvFlotilla(closed).delete('key');
    await closed.close();
    await expect(new KeyvFlotilla(closed).delete('key')).rejects.toMatchObject({ code: 'FLOTILLA_CLOSED' });
    const store = new KeyvFlotilla(db);
    await store.set('key', OLD);
    await store.delete('key');
    await cluster.advance(32_000);
    expect(await db.count()).toBe(0);
    expect(scan).not.toHaveBeenCalled();
  }));

test('parts expire with their value', () =>
  withScene(async ({ db, cluster }) => {
    const store = new KeyvFlotilla(db);
    await store.set('brief', 'old');
    await store.set('brief', NEW, 1);
    await store.set('key', NEW, 5_000);
    expect(digest(await store.getMany(['brief', 'key']))).toBe(digest([undefined, NEW]));
    await cluster.advance(5_200);
    expect(await db.count()).toBe(0);
    await store.set('key', OLD, Number.MAX_SAFE_INTEGER);
    expect(digest(await store.get('key'))).toBe(digest(OLD));
  }));

test('Keyv hashes only the keys that the client refuses', () =>
  withScene(async ({ db }) => {
    const view = db.namespace('shop/');
    const store = new KeyvFlotilla(view);
    const longest = 'k'.repeat(1_024 - 'shop/keyv//'.length);
    await view.put(`keyv//${longest}`, '\ufeffof 0.6.0');
    const added = [`${longest}\n`, '\ud800', '\ud801'].map((key, at) => [key, `\n${at}`] as const);
    for (const [key, value] of added) await store.set(key, value);
    const expected = new Map<string, string>([[longest, '\ufeffof 0.6.0'], ...added]);
    expect(await store.getMany([...expected.keys()])).toEqual([...expected.values()]);
    expect(new Map(await Array.fromAsync(store.iterator()))).toEqual(expected);
    expect(await view.count({ prefix: `keyv//${'k'.repeat(512)}` })).toBe(2);
  }));

test('a Level value with the bytes of a reference reads unchanged', () =>
  withScene(async ({ db, fireTimers }) => {
    const level = new FlotillaLevel<string, Buffer>(db, 'a', { valueEncoding: 'buffer' });
    await level.put('key', bytes(OLD));
    const reference = Buffer.from((await db.get('level/a/key'))?.value ?? []);
    const values = [reference, bytes(MARKER), bytes(`${MARKER}${FIRST_ID}7 5 1 0123456789abcdef`)];
    await db.putMany(values.map((value, at) => [`level/a/${at}`, value]));
    expect(await level.getMany(['0', '1', '2'])).toEqual(values);
    await level.put('key', reference);
    expect(await level.get('key')).toEqual(reference);
    await fireTimers();
    expect(await level.values().all()).toEqual([...values, reference]);
  }));

test('Level skips the reserved keys in both directions, and returns one large value at a time', () =>
  withScene(async ({ db }) => {
    const open = (): FlotillaLevel => new FlotillaLevel(db, 'a', { keyEncoding: 'hex' });
    const level = open();
    const keys = ['00', 'ffff', 'ffffff', 'ffffffff'];
    await level.batch(keys.map((key, at) => ({ type: 'put', key, value: at < 2 ? OLD : key })));
    for (const limit of [2, 3, 5]) {
      for (const subject of [open, () => level]) {
        expect(await subject().keys({ limit }).all()).toEqual(keys.slice(0, limit));
        expect(await subject().keys({ limit, reverse: true }).all()).toEqual(
          keys.toReversed().slice(0, limit),
        );
      }
    }
    await using values = level.values({ limit: 3 });
    expect(digest(await values.nextv(1_000))).toBe(digest([OLD]));
    await level.clear({ reverse: true, limit: 3 });
    await level.clear({ gt: '00' });
    expect(digest(await level.values().all())).toBe(digest([OLD]));
  }));

test('an iterator reaches its limit although a large value disappears', () =>
  withScene(async ({ db, fireTimers }) => {
    const subject = await openLevel(db);
    await subject.batch([
      ['a', '1'],
      ['b', OLD],
      ['c', '3'],
      ['d', '4'],
      ['e', '5'],
    ]);
    const values = new FlotillaLevel(db, 'a').values({ limit: 3 });
    expect(await values.next()).toBe('1');
    await subject.delete('b');
    await fireTimers();
    expect(await values.all()).toEqual(['3', '4']);
  }));

test('a Level batch uses parts only if its values exceed a transaction', () =>
  withScene(async ({ db }) => {
    const subject = await openLevel(db);
    const half = MIB - 3 - 16 - 'level/a/a'.length;
    for (const [extra, records] of [
      [0, 2],
      [1, 6],
    ] as const) {
      const changes = [
        ['a', large('a', half)],
        ['b', large('b', half + extra)],
      ] as const;
      await subject.batch(changes);
      expect(digest(await subject.list())).toBe(digest(changes));
      expect(await db.count()).toBe(records);
    }
  }));

test('each limit fails the call, changes nothing, and warns once with its remedy', () =>
  withScene(async ({ db, warnings, fireTimers }) => {
    const [level, store] = [await openLevel(db), new KeyvFlotilla(db)];
    const tooLarge = 'x'.repeat(32 * MIB + 1);
    const many = Array.from({ length: 10_000 }, (_, at) => [`${at}`, ''] as const);
    const calls = {
      'compress or divide': [
        () => store.set('key', tooLarge),
        () =>
          level.batch([
            ['a', ''],
            ['b', tooLarge],
          ]),
      ],
      'use shorter keys': [() => level.get('k'.repeat(1_024)), () => level.set('k'.repeat(1_024), NEW)],
      'atomicBatches: false': ['', NEW].map((value) => () => level.batch([...many, ['key', value]])),
      'escapes it': ['', NEW].map((value) => () => store.set('key', `${value}\ud800`)),
    };
    for (const [remedy, attempts] of Object.entries(calls)) {
      for (const attempt of attempts) {
        const call = attempt();
        await expect(call).rejects.toThrow(remedy);
        await expect(call).rejects.toThrow(InvalidArgumentError);
      }
    }
    const binary = new FlotillaLevel<Buffer>(db, 'a', { keyEncoding: 'buffer' });
    await expect(binary.put(bytes(MARKER), '')).rejects.toThrow('reserved');
    expect(warnings).toEqual(
      [...Object.keys(calls), 'reserved'].map((remedy) => expect.stringContaining(remedy)),
    );
    await fireTimers();
    expect(await db.count()).toBe(0);
  }));

test("Level's getMany reads all keys again if the parts of one are collected meanwhile", () =>
  withScene(async ({ db, cluster }) => {
    const reader = await openLevel(db);
    const both = (small: string, value: string) =>
      [
        ['small', small],
        ['large', value],
      ] as const;
    await reader.batch(both('old', OLD));
    intercept(db, 'get', 2, async (send) => {
      await (await openLevel(cluster.client())).batch(both('new', NEW));
      return send();
    });
    expect(digest(await reader.getMany(['small', 'large']))).toBe(digest(['new', NEW]));
  }));
