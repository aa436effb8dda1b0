import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import type { StandardSchema } from '@flotilla/client';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { JsonCodec, orThrow } from '../../../packages/client/src/json/codec.ts';
import { KeySpace } from '../../../packages/client/src/key-space.ts';
import { jsonOf } from '../../../packages/client/src/values.ts';

const ID = '1234567890123456789';
const cents = z.number().transform((euros) => euros * 100);
const Count = z.object({ n: z.int() });

function codecOf<T>(schema?: StandardSchema<unknown, T>, prefix = 'v/'): JsonCodec<T> {
  return new JsonCodec(KeySpace.root.nested(prefix), schema ? { schema } : {});
}

async function read<T>(text: string | Uint8Array, schema?: StandardSchema<unknown, T>): Promise<T> {
  return orThrow(await codecOf(schema).parse('k', text, 1)).value;
}

async function write(value: unknown, schema?: StandardSchema, prefix?: string): Promise<string> {
  const { text, validation } = codecOf(schema, prefix).encode('k', value);
  await validation;
  return text;
}

/** Reads a record, and replaces it as `update` does. */
async function rewrite<T>(
  stored: string,
  schema: StandardSchema<unknown, T> | undefined,
  change: (value: T) => unknown,
): Promise<string> {
  const codec = codecOf(schema);
  const { value, origin } = orThrow(await codec.parse('k', stored, 1));
  const { text, validation } = codec.encode('k', change(value), { ...origin(), read: origin().seen });
  await validation;
  return text;
}

describe('types', () => {
  test('a value that would not return is refused', async () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const instances = [
      ...[
        new Map(),
        new Set(),
        new Uint8Array(1),
        Buffer.from('a'),
        new Error('lost'),
        /a/,
        Promise.resolve(),
      ],
      ...[new Date(0), new Date(Number.NaN), new URL('a:b'), new Headers(), [].values(), new (class {})()],
    ];
    const others = [Number.NaN, 1n, Symbol('a'), () => {}, [undefined], new Array(1), cycle, { rawJSON: ID }];
    for (const part of [...instances, ...others])
      for (const value of [part, { part }])
        await expect(write(value), inspect(value)).rejects.toMatchObject({ code: 'FLOTILLA_INVALID_VALUE' });
    await expect(write(undefined)).rejects.toThrow('cannot represent undefined');
    await expect(write({ a: [new Map()] })).rejects.toThrow('(a.0: JSON cannot represent an instance of Map');
  });

  test('plain data returns', async () => {
    const special = JSON.parse('{"__proto__":{"a":1},"constructor":2,"toJSON":3}');
    const objects = [special, Object.groupBy([1], String), runInNewContext('({ a: [{}] })')];
    for (const value of [null, 0, false, '', '\ud800', 2 ** 60, 1e300, 0.1 + 0.2, ...objects])
      expect(JSON.stringify(await read(await write(value)))).toBe(JSON.stringify(value));
    expect(await write({ absent: undefined })).toBe('{}');
  });

  test('a date is accepted only where it returns as one', async () => {
    const schema = z.object({ at: z.coerce.date(), text: z.string().optional() });
    const at = new Date(0);
    expect(await read(await write({ at }, schema), schema)).toStrictEqual({ at });
    await expect(write({ at, text: at }, schema)).rejects.toThrow('text: an instance of Date would not');
  });

  test('an integer is never rounded, and bytes are never replaced', async () => {
    const text = `[${ID},-9007199254740993,1e400,${2 ** 60},0.33333333333333333333,"${ID}"]`;
    const raw = [ID, '-9007199254740993', '1e400'].map((source) => JSON.rawJSON(source));
    expect(await read(text)).toEqual([...raw, 2 ** 60, 1 / 3, ID]);
    await expect(read(`{"id": ${ID}}`, z.object({ id: z.number() }))).rejects.toThrow('id: a number cannot');
    const digits = z.unknown().transform((id) => JSON.stringify(id));
    expect(await read(ID, digits)).toBe(ID);
    await expect(read(Uint8Array.of(34, 0xe9, 34))).rejects.toThrow('not JSON');
  });
});

describe('writing back', () => {
  test.each([
    ['long numbers', z.looseObject({}), `"id":${ID},"rate":0.33333333333333333333`],
    ['removed fields', z.object({ a: z.object({}) }), `"a":{"b":[${ID}]},"__proto__":{"c":1}`],
    ['microseconds', z.object({ at: z.coerce.date() }), '"at":"2026-01-01T00:00:00.123456Z"'],
    ['a bigint', z.object({ id: z.coerce.bigint() }), `"id":"${ID}"`],
    ['a frozen object', z.object({ a: z.object({}).readonly() }), '"a":{"b":1}'],
  ])('keeps %s', async (_, fields, text) => {
    const schema = (fields as z.ZodObject).extend(Count.shape);
    for (const each of [schema, schema.refine(async () => true)])
      expect(await rewrite(`{${text},"n":0}`, each, (value) => ({ ...value, n: 1 }))).toBe(`{${text},"n":1}`);
  });

  test('stores changes, also those made in place', async () => {
    const schema = z.object({
      at: z.coerce.date(),
      a: z.int().optional(),
      b: z.int().default(7),
    });
    const text = await rewrite('{"at":"1970-01-01","a":1,"old":1,"new":1}', schema, (value) => {
      value.at.setTime(1);
      delete value.a;
      return Object.assign(value, { old: undefined });
    });
    expect(text).toBe('{"at":"1970-01-01T00:00:00.001Z","new":1,"b":7}');
  });

  test('follows the elements of an array', async () => {
    const schema = z.object({ items: z.array(Count), prices: z.array(z.int()) });
    const text = '{"items":[{"n":1,"x":1},{"n":2,"x":2},{"n":3,"x":3}],"prices":[1,2]}';
    const moved = await rewrite(text, schema, ({ items: [first, , third], ...rest }) => ({
      ...rest,
      items: [third, { ...first, n: 9 }],
      prices: [0, ...rest.prices.toReversed()],
    }));
    expect(moved).toBe('{"items":[{"n":3,"x":3},{"n":9,"x":1}],"prices":[0,2,1]}');
    expect(await rewrite(text, schema, (value) => ({ ...value, items: [...value.items, { n: 4 }] }))).toBe(
      text.replace('}]', '},{"n":4}]'),
    );
  });

  test('refuses what it cannot keep', async () => {
    const text = '{"items":[{"n":2,"x":2},{"n":1,"x":1}]}';
    const items = z.array(Count);
    await expect(
      rewrite(text, z.object({ items }), (value) => ({ ...value, items: [{ n: 5 }] })),
    ).rejects.toThrow('a new element may replace');
    const sorted = z.object({ items: items.transform((all) => all.toSorted((a, b) => a.n - b.n)) });
    await expect(
      rewrite(text, sorted, (value) => ({ ...value, items: value.items.slice(1) })),
    ).rejects.toThrow('omits stored data');
    const renaming = Count.transform(({ n }) => ({ count: n }));
    await expect(rewrite('{"n":1}', renaming, (value) => ({ ...value, count: 2 }))).rejects.toThrow('(n: ');
    const optional = Count.partial().transform(({ n }) => ({ count: n }));
    await expect(rewrite('{"n":1}', optional, (value) => ({ ...value, count: 2 }))).rejects.toThrow(
      'reads a stored field',
    );
    const set = z.object({ a: z.array(z.int()).transform((all) => new Set(all)) });
    await expect(rewrite('{"a":[1]}', set, (value) => ({ ...value, a: value.a.add(2) }))).rejects.toThrow(
      'omits stored data',
    );
    await expect(write(await read('{"price":3}', z.object({ price: cents })), z.unknown())).rejects.toThrow(
      'its read did not show',
    );
  });

  test('removed fields stay with their record', async () => {
    const User = z.object({ name: z.string().optional(), theme: z.string().optional() });
    const other = orThrow(await codecOf(User).parse('root', '{"theme":"dark","hash":"ROOT"}', 1)).value;
    expect(inspect(other, { showHidden: true, depth: 9 })).not.toContain('ROOT');
    expect(await write({ ...other, name: 'Eve' }, User)).toBe('{"theme":"dark","name":"Eve"}');
    expect(await write({ other }, undefined, 'public/')).toBe('{"other":{"theme":"dark"}}');
    for (const change of [(ada: object) => ({ ...ada, ...other }), () => ({ ...other, name: 'Ada' })])
      expect(await rewrite('{"name":"Ada","hash":"ADA"}', User, change)).toBe(
        '{"name":"Ada","hash":"ADA","theme":"dark"}',
      );
    // As in a transaction that has not read the key.
    await expect(write(await read('{"hash":"ADA"}', User), User)).rejects.toThrow('read the key again');
  });

  test('removed fields stay in their place', async () => {
    const pair = z.object({ a: Count, b: Count });
    const text = '{"a":{"n":1,"x":7},"b":{"n":2}}';
    await expect(rewrite(text, pair, ({ a, b }) => ({ a: b, b: a }))).rejects.toThrow(
      'b: it has stored data',
    );
    expect(await rewrite(text, pair, ({ a, b }) => ({ a: b, b: structuredClone(a) }))).toBe(
      '{"a":{"n":2,"x":7},"b":{"n":1}}',
    );
    const list = z.array(Count);
    const equal = '[{"n":1,"x":1},{"n":1},{"n":1,"x":3}]';
    expect(await rewrite(equal, list, (all) => all.slice(2))).toBe('[{"n":1,"x":3}]');
    expect(await rewrite(equal, list, (all) => all.toReversed())).toBe(
      '[{"n":1,"x":3},{"n":1},{"n":1,"x":1}]',
    );
    expect(await rewrite(equal, list, (all) => all.slice(1))).toBe('[{"n":1},{"n":1,"x":3}]');
    await expect(
      rewrite('[{"a":{"n":1,"x":1}},{"a":{"n":2,"x":2}}]', z.array(z.object({ a: Count })), (all) =>
        all.map((item, at) => ({ ...item, a: all[1 - at]?.a })),
      ),
    ).rejects.toThrow('0.a: it has stored data');
  });

  const Mail = z.object({ email: z.string().trim().toLowerCase(), n: z.int().default(0) });
  const Role = z.object({ role: z.enum(['user', 'admin']).catch('user') });
  const NoRole = z.object({ role: z.enum(['user']).optional().catch(undefined) });
  const Renamed = z
    .object({
      user_name: z.string(),
      is_admin: z.boolean().default(false),
      token: z.string().optional(),
      n: z.int().optional(),
    })
    .transform((o) => ({ name: o.user_name, isAdmin: o.is_admin, reset: o.token, n: o.n }));
  const Secret = Mail.extend({ hash: z.string().optional() }).transform(({ hash, ...rest }) => ({
    ...rest,
    hasPassword: hash !== undefined,
  }));
  const Known = z.object({ role: z.string().transform((role) => (role === 'admin' ? role : 'user')) });
  const Legacy = z.preprocess(
    (o: { mail?: string }) => (o.mail ? { ...o, email: o.mail } : o),
    z.object({ email: z.string().optional() }),
  );
  const Staff = z.discriminatedUnion('t', [
    z.object({ t: z.literal('guest') }),
    z.object({ t: z.literal('staff'), admin: z.boolean().default(false) }),
  ]);
  const Cart = z.array(Count);
  const tags = (change: (all: string[]) => string[]) =>
    z.object({ tags: z.array(z.string()).transform(change) });
  type Read = Record<string, unknown> & { tags: string[] } & { n: number }[];
  const addTag = (u: Read) => ({ ...u, tags: [...u.tags, 'b'] });
  const viaHttp = (u: Read) => ({ ...JSON.parse(JSON.stringify(u)), n: 1 });
  const ada = '{"email":"Ada@x","x":1}';
  const visited = '{"email":"ada@x","x":1,"n":1}';
  const unseen = /the schema replaces, renames or omits stored data/;
  const visible = /the schema reads a stored field/;
  const Upgraded = z.union([
    z.object({ v: z.literal(2), price: z.number() }),
    z.object({ v: z.literal(1), price: cents }).transform(({ price }) => ({ v: 2, price })),
  ]);
  const Sorted = z.array(Mail).transform((all) => all.toSorted((a, b) => a.email.localeCompare(b.email)));
  const Doubled = Count.transform(({ n }) => ({ n, twice: n * 2 }));
  const snake = (a_b: z.ZodType) => z.object({ a_b }).transform((o) => ({ aB: o.a_b }));
  const unrenamed = (u: Read) => ({ a_b: u.aB });
  const Counts = z.record(z.string(), Count).transform((all) => new Map(Object.entries(all)));
  const Blocks = z.array(z.union([z.object({ img: z.int(), note: z.string() }), z.object({ n: z.int() })]));
  const Mutating = z.preprocess(
    (o: { n: number }) => Object.assign(o, { n: o.n / 100 }),
    z.object({ n: z.number() }),
  );
  const Instant = z.string().transform((text) => Temporal.Instant.from(text));
  const Dated = z.array(z.object({ at: z.coerce.date() }));
  const redated = (all: Read) => all.map((item) => ({ at: Reflect.get(item, 'at'), n: 1 }));
  const count = (u: Read) => ({ ...u, n: 1 });
  const owner = '{"role":"owner"}';

  // biome-ignore format: one case on each line
  test.each<[string, StandardSchema | undefined, string, (value: Read) => unknown, string | RegExp]>([
    ['a demotion in a new object', Role, owner, () => ({ role: 'user' }), unseen],
    ['a demotion in a copy', Role, owner, (u) => ({ ...u, role: 'user' }), unseen],
    ['another field of a copy', Role, owner, (u) => ({ ...u, n: 1 }), unseen],
    ['a fallback from a transformation', Known, owner, (u) => ({ ...u, role: 'user' }), unseen],
    ['a masked text, which looks like a fallback', z.object({ a: z.string().transform(() => '***') }), '{"a":"secret"}', (u) => ({ ...u, n: 1 }), unseen],
    ['a coerced flag', z.object({ on: z.coerce.boolean() }), '{"on":1}', (u) => ({ ...u, n: 1 }), '{"on":true,"n":1}'],
    ['a coerced number that equals the fallback', z.object({ age: z.coerce.number().catch(0) }), '{"age":"0"}', (u) => ({ ...u, n: 1 }), '{"age":0,"n":1}'],
    ['a copy that would lose a secret', Secret, '{"email":"a","hash":"H","hasPassword":true}', (u) => ({ ...u, email: 'B' }), visible],
    ['a fallback in a clone', Role, owner, structuredClone, unseen],
    ['undefined in a new object', NoRole, owner, () => ({ role: undefined }), unseen],
    ['an undefined fallback left out', NoRole, owner, () => ({}), unseen],
    ['undefined in a copy', NoRole, owner, (u) => ({ ...u, role: undefined }), unseen],
    ['an input that equals the old output', z.object({ price: cents }), '{"price":3}', () => ({ price: 300 }), unseen],
    ['a renamed flag', Renamed, '{"user_name":"a","is_admin":true,"x":1}', () => ({ user_name: 'a' }), visible],
    ['a renamed token', Renamed, '{"user_name":"a","token":"T"}', (u) => ({ user_name: u.name }), visible],
    ['a copy with renamed fields', Renamed, '{"user_name":"a","is_admin":true}', (u) => ({ ...u, n: 1 }), '{"user_name":"a","is_admin":true,"name":"a","isAdmin":true,"n":1}'],
    ['renamed elements', z.array(Renamed), '[{"user_name":"a"}]', () => [{ user_name: 'b' }], /a new element may/],
    ['a sorted array in a clone', Cart.transform((all) => all.toReversed()), '[{"n":1,"x":1},{"n":2}]', structuredClone, unseen],
    ['a removed legacy field', Legacy, '{"mail":"a","x":1}', ({ email: _, ...u }) => u, visible],
    ['a changed legacy field', Legacy, '{"mail":"a"}', (u) => ({ ...u, email: 'b' }), visible],
    ['another variant', Staff, '{"t":"guest","admin":true}', () => ({ t: 'staff' }), visible],
    ['another member of a union', z.union([z.object({ card: z.string() }), z.object({ iban: z.string() })]), '{"card":"1","iban":"old"}', () => ({ iban: 'new' }), unseen],
    ['a random default', Count.extend({ id: z.string().default(() => crypto.randomUUID()) }), '{"n":0,"x":1}', () => ({ n: 1 }), '{"n":1,"x":1}'],
    ['the same input', Mail, ada, () => ({ email: 'Ada@x', n: 1 }), '{"email":"Ada@x","x":1,"n":1}'],
    ['listed fields', Mail, ada, (u) => ({ email: u.email, n: 1 }), visited],
    ['GET and PUT', Mail, ada, viaHttp, visited],
    ['a parsed copy', Mail, ada, (u) => Mail.parse({ ...u, n: 1 }), visited],
    ['a clone', Mail, ada, (u) => ({ ...structuredClone(u), n: 1 }), visited],
    ['a coerced number', z.object({ age: z.coerce.number() }), '{"age":"42"}', (u) => ({ age: u.age }), '{"age":42}'],
    ['a coerced code', z.object({ zip: z.coerce.number() }), '{"zip":"01234"}', count, '{"zip":"01234","n":1}'],
    ['coerced nulls', z.object({ a: z.coerce.date(), b: z.coerce.string(), c: z.coerce.number() }), '{"a":null,"b":null,"c":null}', count, '{"a":null,"b":null,"c":null,"n":1}'],
    ['a moved fallback', z.object({ a: Role.optional(), b: Role.optional() }), `{"a":${owner}}`, (u) => ({ b: u.a }), /b: it has stored data/],
    ['a coerced date', z.object({ due: z.coerce.date() }), '{"due":"2027-01-05"}', viaHttp, '{"due":"2027-01-05","n":1}'],
    ['a date in a rebuilt element', Dated, '[{"at":"2027-01-05T01:00:00.000123+01:00"}]', redated, '[{"at":"2027-01-05T01:00:00.000123+01:00","n":1}]'],
    ['two texts of one date', Dated, '[{"at":"2027-01-05T00:00:00.0001Z"},{"at":"2027-01-05T00:00:00.0002Z"}]', redated, /several stored texts/],
    ['a field that passes through', Count.loose(), '{"n":0,"x":1}', () => ({ n: 1 }), /x: .* does not declare/],
    ['a field that passes through an element', z.array(z.object({ a: Count.loose() })), '[{"a":{"n":0,"x":1}}]', () => [{ a: { n: 1 } }], /0.a.x: .* does not declare/],
    ['a removed loose element', z.array(Count.loose()), '[{"n":0,"x":1},{"n":1}]', (all) => all.slice(1), '[{"n":1}]'],
    ['a deleted loose field', Count.loose(), '{"n":0,"x":1}', () => ({ n: 1, x: undefined }), '{"n":1}'],
    ['a declared field left out', Count.partial().loose(), '{"n":0,"x":1}', () => ({ x: 1 }), '{"x":1}'],
    ['an entry left out', z.record(z.string(), z.boolean()), '{"a":true,"b":true}', () => ({ b: true }), '{"b":true}'],
    ['distinct tags', tags((all) => [...new Set(all)]), '{"tags":["a","a"]}', addTag, '{"tags":["a","b"]}'],
    ['filtered tags', tags((all) => all.filter(Boolean)), '{"tags":["a",""]}', addTag, '{"tags":["a","b"]}'],
    ['normalized tags', z.object({ tags: z.array(z.string().toLowerCase()) }), '{"tags":["A"]}', (u) => ({ tags: [...u.tags, 'b'] }), '{"tags":["a","b"]}'],
    ['a new inner object', z.object({ a: Count }), '{"a":{"n":1,"x":7}}', (u) => ({ ...u, a: { n: 2 } }), '{"a":{"n":2,"x":7}}'],
    ['a new element for an old one', Cart, '[{"n":1,"x":1},{"n":2,"x":2}]', (all) => [...all.slice(1), { n: 9 }], /a new element may/],
    ['another role', Role, owner, () => ({ role: 'admin' }), '{"role":"admin"}'],
    ['a deleted input', Renamed, '{"user_name":"a","token":"T","x":1}', () => ({ user_name: 'a', token: undefined }), '{"user_name":"a","x":1}'],
    ['a normalized copy', Mail, ada, count, visited],
    ['null as undefined', z.object({ a: z.string().nullish().transform((a) => a ?? undefined) }), '{"a":null}', count, '{"n":1}'],
    ['the digits of an ID', z.object({ id: z.unknown().transform((id) => JSON.stringify(id)) }), `{"id":${ID}}`, count, `{"id":${ID},"n":1}`],
    ['formatted numbers', z.object({ a: z.array(z.number().transform((n) => `$${n}`)) }), '{"a":[19.90]}', count, unseen],
    ['an outdated computed field', Doubled, '{"n":2,"twice":2}', count, unseen],
    ['a computed field left out', Doubled, '{"n":2,"twice":2,"x":1}', () => ({ n: 1 }), '{"n":1,"x":1}'],
    ['a rounded ID', z.object({ id: z.coerce.number() }), `{"id":"${ID}"}`, count, unseen],
    ['an unchanged product', z.object({ price: cents }), '{"price":3}', count, unseen],
    ['an upgrade', Upgraded, '{"v":1,"price":3}', (u) => ({ ...u, price: 400 }), unseen],
    ['a negation', z.object({ on: z.boolean().transform((on) => !on) }), '{"on":true}', () => ({ on: true }), /the schema transforms it/],
    ['a limit', z.object({ n: z.int().transform((n) => Math.min(n, 1)) }), '{"n":5}', count, unseen],
    ['a caught flag', z.object({ on: z.boolean().catch(true) }), '{"on":"false"}', (u) => ({ ...u, on: true }), unseen],
    ['a caught array', z.object({ tags: z.array(z.enum(['a', 'b'])).catch([]) }), '{"tags":["a","c"]}', addTag, unseen],
    ['filtered strings', tags((all) => all.filter((tag) => tag < 'c')), '{"tags":["a","c"]}', addTag, unseen],
    ['a secret in a copy', Secret, '{"email":"a","hash":"H"}', count, '{"email":"a","hash":"H","n":1,"hasPassword":true}'],
    ['a secret over HTTP', Secret, '{"email":"a","hash":"H"}', (u) => ({ ...viaHttp(u), email: 'B' }), visible],
    ['sorted, normalized and stripped', Sorted, '[{"email":"B","x":1},{"email":"A","x":2}]', (all) => all.slice(1), unseen],
    ['sorted and normalized', Sorted, '[{"email":"B"},{"email":"A"}]', (all) => all.slice(1), '[{"email":"b","n":0}]'],
    ['an element that becomes a twin', Cart, '[{"n":1,"x":1},{"n":2}]', (all) => [{ ...all[1], n: 1 }], '[{"n":1}]'],
    ['a cloned array', Cart, '[{"n":1,"x":1},{"n":2}]', structuredClone, '[{"n":1,"x":1},{"n":2}]'],
    ['a renamed field', snake(z.int()), '{"a_b":1}', () => ({ a_b: 2 }), unseen],
    ['an unchanged renamed object', snake(Count), '{"a_b":{"n":1},"x":1}', unrenamed, '{"a_b":{"n":1},"x":1}'],
    ['a field below a renamed one', snake(Count), '{"a_b":{"n":1,"x":1}}', unrenamed, unseen],
    ['a field in a renamed array', snake(Cart), '{"a_b":[{"n":1},{"n":2,"x":1}]}', unrenamed, unseen],
    ['a renamed fallback', snake(Role.shape.role), '{"a_b":"owner"}', unrenamed, unseen],
    ['a renamed long fraction', snake(z.number()), '{"a_b":0.10000000000000001}', unrenamed, unseen],
    ['a field in a map', Counts, '{"a":{"n":1,"x":1}}', (map) => Object.fromEntries(map as never), unseen],
    ['JSON in a string', z.string().transform((text) => Count.parse(JSON.parse(text))), '"{\\"n\\":1,\\"x\\":1}"', (u) => JSON.stringify(u), unseen],
    ['a rounded decimal', z.string().transform(Number), '"1.0000000000000000001"', String, unseen],
    ['a schema that changes its input', Mutating, '{"n":2000}', (u) => u, unseen],
    ['an appended element over HTTP', Blocks, '[{"n":1,"note":"a"}]', (all) => [...structuredClone(all), { img: 1, note: 'b' }], '[{"n":1,"note":"a"},{"img":1,"note":"b"}]'],
    ['a clone with another order of fields', z.array(Count.extend({ m: z.int() })), '[{"n":1,"m":2,"x":1}]', () => [{ m: 2, n: 1 }], '[{"n":1,"m":2,"x":1}]'],
    ['reordered clones', Cart, '[{"n":1,"x":1},{"n":2}]', (all) => structuredClone(all).reverse(), '[{"n":2},{"n":1,"x":1}]'],
    ['one of two clones that look equal', Cart, '[{"n":1,"x":1},{"n":1}]', (all) => structuredClone(all).slice(1), /a new element may/],
    ['an ID that a copy has rounded', undefined, `{"id":${ID}}`, viaHttp, /a rounded copy/],
    ['rounded IDs in an array', undefined, `{"ids":[${ID}]}`, viaHttp, /a rounded copy/],
    ['an instant', z.object({ at: Instant }), '{"at":"2027-01-05T00:00:00.120Z"}', count, '{"at":"2027-01-05T00:00:00.120Z","n":1}'],
    ['a moved long fraction', undefined, '{"pos":{"x":0.10000000000000001}}', (u) => ({ prev: u.pos }), /prev: it has stored data/],
  ])('the value of the caller wins, or is refused: %s', async (_, schema, stored, change, expected) => {
    const written = rewrite(stored, schema, (value) => change(value as Read));
    if (typeof expected === 'string') expect(await written).toBe(expected);
    else await expect(written).rejects.toThrow(expected);
  });

  test.each([
    ['a retry', '[{"n":2,"x":1},{"n":1,"x":2}]', 2, '[{"n":2,"x":1},{"n":1,"x":2}]'],
    ['a second change', '[{"n":2,"x":1},{"n":1,"x":2}]', 3, '[{"n":3,"x":1},{"n":1,"x":2}]'],
    ['an expired key', undefined, 2, '[{"n":2},{"n":1}]'],
  ])('a value can be put again: %s', async (_, current, n, expected) => {
    const codec = codecOf(Cart);
    const value = await read('[{"n":1,"x":1},{"n":1,"x":2}]', Cart);
    Object.assign(value[0] as object, { n });
    const origin = current
      ? orThrow(await codec.parse('k', current, 2)).origin()
      : await codec.originOf(undefined);
    expect(codec.encode('k', value, origin).text).toBe(expected);
  });

  test('a change is not transformed twice', async () => {
    for (const price of [cents, z.number().max(999).pipe(cents), cents.refine(async () => true)])
      for (const text of ['{"price":3}', '{"price":0}'])
        await expect(
          rewrite(text, z.object({ price }), (value) => ({ ...value, price: value.price + 1 })),
        ).rejects.toThrow('price: the schema transforms it');
    const priced = z.object({ price: cents });
    await expect(write(await read('{"price":3}', priced), priced, 'other/')).rejects.toThrow('transforms it');
    const schema = z.object({ name: z.string().trim(), size: z.string().transform(Number) });
    expect(await rewrite('{"name":"a","size":"1"}', schema, () => ({ name: ' b', size: '2' }))).toBe(
      '{"name":" b","size":"2"}',
    );
  });

  test.each([
    '90071992547409.93',
    '987654321.98765432',
    '0.123456789012345678901',
    '1.0',
    '19.90',
    '1E3',
    '-0',
    '0.0000001',
  ])('keeps the text of %s', async (number) => {
    const text = (n: number) => `{"a":${number},"list":[{"a":${number},"n":${n}}],"n":${n}}`;
    const change = ({ a, list }: { a: number; list: object[] }) => ({
      a,
      list: list.map((item) => ({ ...item, n: 1 })),
      n: 1,
    });
    expect(await rewrite(text(0), undefined, change)).toBe(text(1));
  });
});

test('an error does not quote the stored value', async () => {
  const quoting: StandardSchema = {
    '~standard': {
      version: 1,
      validate: (value) => ({ issues: [{ message: `got ${JSON.stringify(value)}` }] }),
    },
  };
  const errors = await Promise.all(
    [
      read('SECRET'),
      read('{"a":"SECRET"}', quoting),
      read('"SECRET"', z.string().transform(BigInt)),
      Promise.try(jsonOf, 'k', Buffer.from('SECRET')),
    ].map((reading) => reading.catch((error) => error)),
  );
  for (const error of errors) expect(error).toBeInstanceOf(Error);
  expect(inspect(errors, { depth: 9 })).not.toContain('SECRET');
  expect(errors[1]).toHaveProperty('issues', [{ path: [], message: 'got {"a":"SECRET"}' }]);
});
