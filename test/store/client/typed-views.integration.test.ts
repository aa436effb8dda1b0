import {
  ConflictError,
  InvalidValueError,
  type JsonTx,
  type JsonView,
  type KeyInfo,
  type Scan,
  type StandardSchema,
} from '@flotilla/client';
import { describe, expect, expectTypeOf, test, vi } from 'vitest';
import { z } from 'zod';
import { take, withClient } from './fixture.ts';

const Item = z.object({ count: z.int() });
const bad = { count: 0.5 };
const invalid = (key: string) => expect.objectContaining({ code: 'FLOTILLA_INVALID_VALUE', key });

describe.each([
  ['a synchronous', Item],
  ['an asynchronous', Item.refine(async () => true)],
])('with %s schema', (_, schema) => {
  test('writes are validated, and stored as JSON under the prefix', () =>
    withClient(async (db) => {
      const items = db.namespace('app/').json('items/', { schema });
      const { version } = await items.put('a', { count: 1 }, { ifAbsent: true });
      expect((await db.get('app/items/a'))?.text()).toBe('{"count":1}');
      expect(await items.getMany(['a', 'b'])).toMatchObject([
        { key: 'a', value: { count: 1 }, version },
        undefined,
      ]);
      await expect(items.put('a', bad)).rejects.toMatchObject({
        code: 'FLOTILLA_INVALID_VALUE',
        retry: 'never',
        outcome: 'not-applied',
        key: 'a',
        version: undefined,
        issues: [{ path: ['count'] }],
        message: expect.stringContaining('"app/items/a" is invalid (count: '),
      });
      await expect(items.putMany({ b: { count: 2 }, c: bad })).rejects.toEqual(invalid('c'));
      expect(await Array.fromAsync(items.scan({ withTtl: true }))).toMatchObject([
        { version, ttl: Infinity },
      ]);
    }));

  test('reads name an invalid record, which can be skipped and replaced', () =>
    withClient(async (db) => {
      const items = db.json('items/', { schema });
      await db.namespace('items/').putMany({ a: '{"count":"1"}', b: 'text', c: '{"count":3}' });
      const version = (await db.namespace('items/').get('a'))?.version;
      await expect(items.get('a')).rejects.toMatchObject({
        key: 'a',
        version,
        issues: [{ path: ['count'] }],
      });
      await expect(items.getMany(['c', 'b'])).rejects.toEqual(invalid('b'));
      await expect(Array.fromAsync(items.scan())).rejects.toEqual(invalid('a'));
      await expect(items.transaction((tx) => tx.get('b'))).rejects.toEqual(invalid('b'));
      const onInvalid = vi.fn();
      expect(await Array.fromAsync(items.scan({ onInvalid }))).toMatchObject([{ key: 'c' }]);
      expect(onInvalid.mock.calls).toEqual([[invalid('a')], [invalid('b')]]);
      expect(await items.put('a', { count: 1 }, { previous: true })).toMatchObject({
        previousError: invalid('a'),
      });
      expect((await items.delete('a', { previous: true })).previous?.value).toEqual({ count: 1 });
    }));

  test('a transaction spans views, and an invalid value applies none of its writes', () =>
    withClient(async (db) => {
      const app = db.namespace('app/');
      const [items, names] = [app.json('items/', { schema }), app.json<string>('names/')];
      await app.putMany({ 'items/a': '{"count":1}', 'items/z': '{"count":9}', j: 'outside' });
      const seen = await items.transaction(async (tx) => {
        tx.put('b', { count: 2 });
        tx.delete('z');
        names.in(tx.raw).put('b', 'bolt');
        return [...(await Array.fromAsync(tx.scan())), ...(await Array.fromAsync(tx.scan({ from: 'b' })))];
      });
      expect(seen.map(({ key, value }) => `${key}${value.count}`)).toEqual(['a1', 'b2', 'b2']);
      const failing = db.transaction(async (tx) => {
        names.in(tx).put('b', 'nut');
        items.in(tx).put('b', bad);
      });
      await expect(failing).rejects.toEqual(invalid('b'));
      const open = async () => {
        await using tx = db.begin();
        items.in(tx).put('b', bad);
        await tx.commit();
      };
      await expect(open()).rejects.toEqual(invalid('b'));
      await expect(items.transaction(async (tx) => tx.check({ key: 'b', version: 0 }))).rejects.toThrow(
        ConflictError,
      );
      expect([(await names.get('b'))?.value, (await items.get('b'))?.value]).toEqual(['bolt', { count: 2 }]);
    }));

  test('a watch delivers an invalid record as an event, and resumes after it', () =>
    withClient(async (db) => {
      const items = db.json('items/', { schema });
      const watch = items.watch({ previous: true });
      await watch.ready;
      for (const text of ['{"count":1}', '', '{"count":2}']) await db.namespace('items/').put('a', text);
      await items.delete('a');
      const events = await take(watch, 4);
      expect(events).toMatchObject([
        { type: 'put', key: 'a', value: { count: 1 } },
        { type: 'invalid', error: invalid('a'), previous: { count: 1 } },
        { type: 'put', value: { count: 2 }, previousError: invalid('a') },
        { type: 'delete', value: undefined, previous: { count: 2 } },
      ]);
      const resumed = items.watch({ previous: true, cursor: events[1]?.cursor });
      expect(await take(resumed, 1)).toMatchObject([{ value: { count: 2 } }]);
    }));

  test('a mirror reports invalid records, and keeps following all keys', () =>
    withClient(async (db, cluster) => {
      using warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
      const items = db.json('items/', { schema });
      await db.namespace('items/').putMany({ a: 'text', b: '{"count":1}' });
      using mirror = await items.mirror();
      const changes: unknown[] = [];
      mirror.on('change', (change) => changes.push(change));
      expect(() => mirror.get('a')).toThrow(InvalidValueError);
      expect([[...mirror], mirror.errors, mirror.size]).toMatchObject([[{ key: 'b' }], [invalid('a')], 2]);
      await db.namespace('items/').put('b', 'null');
      await items.put('a', { count: 2 });
      await cluster.advance(100);
      expect(changes).toMatchObject([
        { key: 'b', record: undefined, previous: { value: { count: 1 } }, error: invalid('b') },
        { key: 'a', record: { value: { count: 2 } }, previous: undefined },
      ]);
      expect([mirror.get('a')?.value, mirror.errors]).toEqual([{ count: 2 }, [invalid('b')]]);
      expect(warning.mock.calls).toEqual([[expect.stringContaining('"items/a"'), expect.anything()]]);
      const onInvalid = (error: Error): never => {
        throw error;
      };
      await expect(items.mirror({ onInvalid })).rejects.toEqual(invalid('b'));
    }));
});

test('a mirror keeps the order of changes under a slow schema, and survives one that throws', () =>
  withClient(async (db, cluster) => {
    const validate = async (value: unknown) => {
      await cluster.advance(Number(value));
      if (value === 20) throw new Error('broken');
      return { value: value as number };
    };
    const schema: StandardSchema<number> = { '~standard': { version: 1, validate } };
    const delays = db.json('', { schema });
    using mirror = await delays.mirror({ onInvalid: () => {} });
    const seen: unknown[] = [];
    mirror.on('change', ({ record, error }) => seen.push(record?.value ?? error?.issues[0]?.message));
    for (const text of ['300', '20', '1']) await db.put('a', text);
    await cluster.advance(1_000);
    expect([seen, mirror.get('a')?.value]).toEqual([[300, 'the schema threw: broken', 1], 1]);
  }));

test('a mirror does not report a record whose validation ends after the close', () =>
  withClient(async (db, cluster) => {
    const validate = async () => {
      mirror.close();
      return { issues: [{ message: 'invalid' }] };
    };
    const onInvalid = vi.fn();
    const schema: StandardSchema<number> = { '~standard': { version: 1, validate } };
    const mirror = await db.json('', { schema }).mirror({ onInvalid });
    await db.put('a', '1');
    await cluster.advance(100);
    expect(() => mirror.size).toThrow('closed');
    expect(onInvalid).not.toHaveBeenCalled();
  }));

test('the schema gives the types, and transforms values on each read', () =>
  withClient(async (db) => {
    const schema = z.object({
      at: z.string().transform((text) => new Date(text)),
      tag: z.string().default('new'),
    });
    const events = db.json('events/', { schema });
    expectTypeOf(events).toEqualTypeOf<JsonView<z.output<typeof schema>, z.input<typeof schema>>>();
    expectTypeOf(db.json<z.output<typeof schema>>('', { schema }).put)
      .parameter(1)
      .toEqualTypeOf<z.output<typeof schema>>();
    expectTypeOf(db.json('')).toEqualTypeOf<JsonView<unknown>>();
    await events.put('a', { at: '1970-01-01' });
    expect(structuredClone((await events.get('a'))?.value)).toEqual({ at: new Date(0), tag: 'new' });
    // A date would be read as a string, which this schema rejects.
    await expect(db.json('', { schema: z.date() }).put('b', new Date(0))).rejects.toEqual(invalid('b'));
  }));

test('a read that is written back keeps the fields that the schema does not know', () =>
  withClient(async (db) => {
    const view = db.json('v/', { schema: Item });
    const stored = (count: number) => `{"id":1234567890123456789,"count":${count}}`;
    const expectText = async (text: string) => expect((await db.get('v/a'))?.text()).toBe(text);
    await db.put('v/a', stored(0));
    await view.update('a', () => ({ count: 1 }));
    await expectText(stored(1));
    const record = await view.get('a');
    const condition = { ifVersion: record?.version ?? 0 };
    await expect(view.put('a', { count: 2 }, condition)).rejects.toThrow('id: the value lacks');
    await view.put('a', { ...record?.value, count: 2 }, condition);
    await expectText(stored(2));
    await expect(view.put('a', { count: 9 }, condition)).rejects.toBeInstanceOf(ConflictError);
    const copy = { ...record?.value, count: 6 };
    const putting = view.put('a', copy);
    copy.count = 7;
    await putting;
    await expectText(stored(6));
    await view.put('b', copy);
    expect((await db.get('v/b'))?.text()).toBe('{"count":7}');
    await db.transaction(async (tx) => {
      await view.in(tx).scan().toArray();
      view.in(tx).put('a', { count: 3 });
    });
    await expectText(stored(3));
    using mirror = await view.mirror();
    await view.putMany({ a: { ...mirror.get('a')?.value, count: 4 } });
    expect(JSON.stringify((await db.get('v/a'))?.json())).toBe(stored(4));
    await view.transaction(async (tx) => {
      await tx.get('a');
      tx.delete('a');
      tx.put('a', { count: 5 });
    });
    await expectText('{"count":5}');
  }));

test('a write-back keeps the fields that only another view shows', () =>
  withClient(async (db) => {
    const names = db.json('', { schema: z.object({ name: z.string() }) });
    const plans = db.json('', { schema: z.object({ name: z.string(), plan: z.string().optional() }) });
    const stored = async () => (await db.get('k'))?.json();
    await db.put('k', '{"name":"a","plan":"pro"}');
    await db.transaction(async (tx) => {
      await plans.in(tx).get('k');
      await names.in(tx).get('k');
      await db.json('').in(tx).get('k');
      names.in(tx).put('k', { name: 'b' });
    });
    expect(await stored()).toEqual({ name: 'b', plan: 'pro' });
    const renamed = { ...(await names.get('k'))?.value, name: 'c' };
    for (const wider of [plans, db.json('')])
      await expect(wider.put('k', renamed)).rejects.toThrow('the schema reads a stored field');
    await names.put('k', renamed);
    expect(await stored()).toEqual({ name: 'c', plan: 'pro' });
  }));

test.for([
  ['an unknown field', '{"x":1}', z.object({})],
  ['a fallback', '{"role":"owner"}', z.object({ role: z.enum(['user']).catch('user') })],
  ['a filter', '{"a":[1,2]}', z.object({ a: z.array(z.int()).transform((all) => all.slice(1)) })],
  ['microseconds', '{"at":"2030-01-31T12:00:00.123456Z"}', z.object({ at: z.coerce.date() })],
  ['a long fraction', '{"a":12345678901234567.89}', undefined],
] as const)('%s survives a transaction that has not read the key, and a move', ([, text, schema]) =>
  withClient(async (db) => {
    const view = db.json<object>('v/', schema && { schema });
    await db.put('v/k', text);
    const value = { ...(await view.get('k'))?.value };
    const refused = async (...steps: ((tx: JsonTx<object>) => void)[]) =>
      await expect(view.transaction(async (tx) => steps.forEach((step) => void step(tx)))).rejects.toThrow(
        'its read did not show',
      );
    const [copy, remove] = [
      (tx: JsonTx<object>) => tx.put('new', value),
      (tx: JsonTx<object>) => tx.delete('k'),
    ];
    await refused((tx) => tx.put('k', value));
    await refused(copy, remove);
    await refused(remove, copy);
    await refused(copy, remove, (tx) => tx.put('k', value));
    await refused(copy, (tx) => tx.raw.delete('v/k'));
    await refused(copy, (tx) => tx.raw.put('v/k', '{}'));
    await view.transaction(async (tx) => copy(tx));
    expect((await db.get('v/k'))?.text()).toBe(text);
  }),
);

test('records with hidden fields are not swapped, but can be copied and merged', () =>
  withClient(async (db) => {
    const view = db.json('', { schema: z.object({ street: z.string() }) });
    await db.putMany({ home: '{"street":"Elm","door":1}', work: '{"street":"Oak","door":2}' });
    type Address = { street: string };
    const run = (write: (tx: JsonTx<Address>, home: Address, work: Address) => unknown) =>
      view.transaction(async (tx) => {
        const [home, work] = await tx.getMany(['home', 'work']);
        write(tx, home?.value as Address, work?.value as Address);
      });
    await expect(run((tx, home, work) => [tx.put('home', work), tx.put('work', home)])).rejects.toThrow(
      'its read did not show',
    );
    await run((tx, home) => [tx.put('former', home), tx.put('home', { ...home, street: 'Ash' })]);
    await run((tx, home, work) => tx.put('work', { ...work, ...home }));
    expect((await db.getMany(['former', 'home', 'work'])).map((record) => record?.json())).toEqual([
      { street: 'Elm' },
      { street: 'Ash', door: 1 },
      { street: 'Ash', door: 2 },
    ]);
  }));

test('an amount or a list of checks may be omitted, but not undefined', () =>
  withClient(async (db) => {
    const views = [db.json(''), db.json('', { schema: z.int() })];
    const write = { type: 'increment', key: 'n' } as const;
    for (const call of [
      ...[db, ...views].map((target) => () => target.increment('n', undefined)),
      () => db.transaction(async (tx) => tx.increment('n', undefined, { min: 0 })),
      () => db.atomic({ writes: [{ ...write, by: undefined as never }] }),
      () => db.atomic({ checks: undefined as never, writes: [write] }),
    ])
      await expect(call()).rejects.toMatchObject({ code: 'FLOTILLA_INVALID_ARGUMENT' });
    for (const target of [db, ...views]) await target.increment('n');
    await db.transaction(async (tx) => tx.increment('n'));
    await db.atomic({ writes: [write] });
    expect((await db.get('n'))?.text()).toBe('5');
  }));

test('a view without a schema neither stores a fallback nor keeps a field that was added after the read', () =>
  withClient(async (db) => {
    const view = db.json<object>('');
    await db.put('k', '{"role":"owner"}');
    const narrow = await db.json('', { schema: z.object({ role: z.enum(['user']).catch('user') }) }).get('k');
    await expect(view.put('k', { ...narrow?.value })).rejects.toThrow('its read did not show');
    await db.put('k', '{"a":0.33333333333333333333}');
    const before = { ...(await view.get('k'))?.value };
    await view.update('k', (value) => ({ ...value, admin: true }));
    await expect(view.put('k', before)).rejects.toThrow('a stored field that the value lacks');
  }));

test('a value from another read deletes only the fields that it has seen or names', () =>
  withClient(async (db) => {
    const viewOf = <S extends z.ZodRawShape>(shape: S) =>
      db.json('', { schema: z.object({ name: z.string(), ...shape }) });
    const [older, newer] = [viewOf({ password: z.string() }), viewOf({ mfa: z.string().optional() })];
    const stored = async () => (await db.get('k'))?.json();
    for (const field of ['password', 'mfa']) {
      const { version } = await db.put('k', JSON.stringify({ name: 'a', [field]: 'x' }));
      const lacking = `${field}: the value lacks`;
      await expect(newer.put('k', { name: 'b' }, { ifVersion: version })).rejects.toThrow(lacking);
      const afterUntypedRead = newer.transaction(async (tx) => {
        await tx.raw.get('k');
        tx.put('k', { name: 'b' });
      });
      await expect(afterUntypedRead).rejects.toThrow(lacking);
      await newer.put('k', { name: 'b', [field]: undefined }, { ifVersion: version });
      expect(await stored()).toEqual({ name: 'b' });
    }
    await db.put('k', '{"name":"a","password":"x","plan":1}');
    const { password: _, ...rest } = { name: '', password: '', ...(await older.get('k'))?.value };
    await newer.put('k', rest);
    expect(await stored()).toEqual({ name: 'a', plan: 1 });
  }));

test('a write-back keeps the writes of its transaction', () =>
  withClient(async (db) => {
    const names = db.json('', { schema: z.object({ name: z.string() }) });
    const items = db.json('', { schema: Item });
    await db.put('k', '{"name":"a","count":5,"secret":1}');
    await db.transaction(async (tx) => {
      const read = await names.in(tx).get('k');
      expect(() => items.in(tx).put('k', { count: 4 })).toThrow('name: the value lacks');
      await items.in(tx).get('k');
      items.in(tx).put('k', { count: 4 });
      names.in(tx).put('k', { ...read?.value, name: 'b' });
    });
    expect((await db.get('k'))?.json()).toEqual({ name: 'b', count: 4, secret: 1 });
    await db.transaction(async (tx) => {
      await names.in(tx).get('k');
      tx.delete('k');
      names.in(tx).put('k', { name: 'c' });
    });
    expect((await db.get('k'))?.json()).toEqual({ name: 'c' });
    await db.transaction(async (tx) => {
      tx.put('new', '{"name":"a","count":5}');
      await items.in(tx).get('new');
      items.in(tx).put('new', { count: 4 });
    });
    expect((await db.get('new'))?.json()).toEqual({ name: 'a', count: 4 });
    const carts = db.json('', { schema: z.array(Item) });
    await db.put('cart', '[{"count":1,"x":1},{"count":2}]');
    const outdated = db.transaction(async (tx) => {
      const cart = (await carts.in(tx).get('cart'))?.value ?? [];
      tx.put('cart', '[{"count":1,"x":1},{"count":2,"x":2}]');
      carts.in(tx).put('cart', cart);
    });
    await expect(outdated).rejects.toThrow('read the key again');
  }));

test('an asynchronous check that fails erases nothing', () =>
  withClient(async (db) => {
    let next: (() => { issues: { message: string }[] }) | undefined;
    const { validate, ...standard } = Item['~standard'];
    const validateLater = async (value: unknown) => {
      const failure = next;
      next = undefined;
      return failure?.() ?? validate(value);
    };
    const view = db.json('', { schema: { '~standard': { ...standard, validate: validateLater } } });
    const { version } = await db.put('k', '{"count":1,"x":1}');
    const read = { count: 0, ...(await view.get('k'))?.value };
    next = () => ({ issues: [{ message: 'not found' }] });
    await expect(view.put('k', read)).rejects.toThrow('To repair it');
    next = () => {
      throw new Error('down');
    };
    await expect(view.put('k', { count: 2 }, { ifVersion: version })).rejects.toThrow('the schema threw');
    await expect(view.update('k', () => ({ count: 0.5 }))).rejects.toThrow('the value for "k" is invalid');
    await view.transaction(async (tx) => {
      for (const count of [2, 3]) {
        await tx.get('k');
        tx.put('k', { count });
      }
      expect(() => tx.put('k', { count: 4 })).toThrow('await its get() first');
    });
    expect((await db.get('k'))?.text()).toBe('{"count":3,"x":1}');
  }));

test('a put finds the parts of a read at any depth', () =>
  withClient(async (db) => {
    const carts = db.json('', { schema: z.object({ items: z.array(Item) }) });
    await db.put('k', '{"items":[{"count":1,"gift":true}]}');
    await carts.put('k', { items: [...((await carts.get('k'))?.value.items ?? []), { count: 2 }] });
    expect((await db.get('k'))?.text()).toBe('{"items":[{"count":1,"gift":true},{"count":2}]}');
  }));

test('a job keeps a 64-bit integer, also when its handler adds it again', () =>
  withClient(async (db) => {
    const data = { id: JSON.rawJSON('1234567890123456789'), count: 0 };
    await db.queue('q').add(data);
    const queue = db.queue('q', { schema: Item.loose() });
    const added = Promise.withResolvers<string>();
    await using _ = queue.work(async (job) =>
      added.resolve(await queue.add({ ...job.data, count: 1 }, { delay: 60_000 })),
    );
    expect((await queue.get(await added.promise))?.data).toEqual({ ...data, count: 1 });
  }));

test('a counter beyond 2^53 has only its exact text', () =>
  withClient(async (db) => {
    await db.put('n', String(2 ** 53 - 2));
    expect((await db.increment('n')).value).toBe(2 ** 53 - 1);
    const results = [
      await db.increment('n'),
      await db.increment('n', 1, { previous: true }),
      await db.json('').increment('n'),
      await db.json('', { schema: z.unknown() }).increment('n'),
      ...(await db.atomic({ writes: [{ type: 'increment', key: 'n' }] }, { results: true })).increments,
    ];
    expect(results.map(({ text }) => BigInt(text) - 2n ** 53n)).toEqual([0n, 1n, 2n, 3n, 4n]);
    for (const result of results) expect(() => result.value).toThrow('use BigInt(result.text)');
    const error = await db.increment('n', 1, { max: 0 }).catch((thrown) => thrown);
    expect(() => error.current).toThrow('error.details.current');
    expect(error.message).not.toContain(error.details.current);
  }));

test('mistaken arguments are rejected with advice', () =>
  withClient(async (db, cluster) => {
    const view = db.json('items/');
    await expect(db.put('a', {} as never)).rejects.toThrow('use db.json(prefix).put(key, value)');
    expect(() => db.json({ schema: Item } as never)).toThrow('use json(prefix, { schema })');
    expect(() => db.json('', Item as never)).toThrow('use json(prefix, { schema })');
    expect(() => db.json('', { shema: Item } as never)).toThrow('did you mean "schema"?');
    expect(() => db.json('', { schema: undefined } as never)).toThrow('schema is undefined');
    for (const schema of [null, { type: 'object' }])
      expect(() => db.json('', { schema } as never)).toThrow('Standard Schema');
    await expect(view.put('a', 1, { ifValue: '1' } as never)).rejects.toThrow('use ifVersion');
    await expect(view.transaction(async (tx) => tx.put('', 1))).rejects.toThrow('must not be empty');
    for (const options of [{ key: undefined }, { prefix: undefined }])
      expect(() => view.watch(options as never)).toThrow('either a key or a prefix');
    for (const other of [db.namespace('other/'), cluster.client()])
      expect(() => view.in(other.begin())).toThrow('outside the transaction');
  }));

test('the check of a lock works in every view and namespace, until the lock is released', () =>
  withClient(async (db) => {
    for (const owner of [db, db.namespace('jobs/')]) {
      const lock = await owner.lock('report', { ttl: 10_000 });
      const calls = [db, db.namespace('jobs/'), db.namespace('other/')].flatMap((space) => [
        () => space.atomic({ checks: [{ ...lock.check }], writes: [] }),
        () => space.json('users/').transaction(async (tx) => tx.check(lock.check)),
      ]);
      for (const call of calls) await call();
      await lock.release();
      for (const call of calls) await expect(call()).rejects.toThrow(/flotilla\/lock\/report".*it was lost/);
    }
  }));

test('update loses no change and keeps the expiry, and count and keys ignore the values', () =>
  withClient(async (db) => {
    const view = db.json('n/', { schema: z.number() });
    expect(await view.update('a', (value = 0) => value, { ttl: 60_000 })).toBe(0);
    const values = await Promise.all(
      Array.from({ length: 100 }, () => view.update('a', async (n = 0) => n + 1)),
    );
    expect(new Set(values).size).toBe(100);
    await expect(view.update('a', () => 'x' as never)).rejects.toThrow('is invalid');
    await expect(view.update('a', () => undefined as never)).rejects.toThrow('returned undefined');
    await expect(view.update('a', 1 as never)).rejects.toThrow('needs a function');
    await expect(view.update('a', () => 1, { applyOnce: true, requestId: 'r' } as never)).rejects.toThrow(
      'use transaction()',
    );
    expect((await view.get('a'))?.value).toBe(100);
    expect(await db.ttl('n/a')).toBeLessThan(60_000);
    await db.putMany({ 'n/b': 'not JSON', other: '1' });
    expect([await view.count(), await view.count({ prefix: 'b' })]).toEqual([2, 1]);
    expect(await Array.fromAsync(view.keys(), ({ key }) => key)).toEqual(['a', 'b']);
  }));

test('JSON.stringify shows the bytes of a record as text or hexadecimal', () =>
  withClient(async (db) => {
    const binary = Uint8Array.of(0xff, 0);
    await db.putMany([
      ['n/é', '[1]'],
      [binary, binary],
    ]);
    const versions = { version: expect.any(Number), createVersion: expect.any(Number) };
    const records = [await db.get('n/é'), await db.json('n/').get('é'), await db.get(binary)];
    expect(JSON.parse(JSON.stringify(records))).toEqual([
      { key: 'n/é', value: '[1]', ...versions },
      { key: 'é', value: [1], ...versions },
      { keyHex: 'ff00', valueHex: 'ff00', ...versions },
    ]);
  }));

test.each([undefined, z.int()])('a view counts the increments of a hundred callers (schema %#)', (schema) =>
  withClient(async (db, cluster) => {
    const counts = db.json<number>('counts/', schema && { schema });
    expect(await counts.exists('a')).toBe(false);
    const results = await Promise.all(Array.from({ length: 100 }, () => counts.increment('a')));
    expect(new Set(results.map(({ value }) => value)).size).toBe(100);
    expect(await counts.increment('a', -1n, { ttl: 1_000 })).toEqual({ value: 99, text: '99' });
    await expect(counts.increment('a', 2, { max: 100 })).rejects.toMatchObject({
      code: 'FLOTILLA_OUT_OF_RANGE',
      key: 'a',
    });
    await expect(counts.increment('a', 1, { ifVersion: 1 } as never)).rejects.toThrow('use transaction()');
    expect((await counts.get('a'))?.value).toBe(99);
    await db.put('counts/text', '"1"');
    await expect(counts.increment('text')).rejects.toMatchObject({ code: 'FLOTILLA_NOT_A_NUMBER' });
    await cluster.advance(2_000);
    expect([await counts.exists('a'), await counts.exists('text')]).toEqual([false, true]);
  }),
);

test('an increment cannot store a sum that fails the schema', () =>
  withClient(async (db) => {
    const seats = db.json('seats/', { schema: z.int().max(2) });
    await seats.increment('a', 2);
    await expect(seats.increment('a')).rejects.toThrow(/"seats\/a" is invalid.*nothing was written/);
    expect((await seats.get('a'))?.value).toBe(2);
  }));

test('every kind of scan returns its remaining results as an array', () =>
  withClient(async (db) => {
    const view = db.json<number>('v/');
    const numbers = Array.from({ length: 2_500 }, (_, at) => 1_000 + at);
    await view.putMany(numbers.map((number) => [`${number}`, number] as const));
    const keysOf = async (scan: Scan<KeyInfo>) => (await scan.toArray()).map(({ key }) => key);
    expect((await view.scan().toArray()).map(({ value }) => value)).toEqual(numbers);
    const range = { prefix: 'v/', limit: 2 };
    const started = db.scan(range);
    await started.next();
    expect([await keysOf(started), await keysOf(started)]).toEqual([['v/1001'], []]);
    expect(await keysOf(db.keys(range))).toEqual(['v/1000', 'v/1001']);
    expect(await keysOf(view.keys({ reverse: true, limit: 1 }))).toEqual(['3499']);
    await db.transaction(async (tx) => {
      tx.delete('v/1000');
      for (const scan of [tx.scan(range), tx.keys(range)])
        expect(await keysOf(scan)).toEqual(['v/1001', 'v/1002']);
      expect(await keysOf(view.in(tx).scan({ limit: 1 }))).toEqual(['1001']);
    });
    await expect(db.scan({ limit: -1 }).toArray()).rejects.toThrow('limit');
  }));
