import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { ConflictError, type Db, KeyRecord, UnsupportedError, type WriteOptions } from '@flotilla/client';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { connector } from '../connect.ts';
import { runInProcess } from '../testing/run-in-process.ts';
import { LINE_BYTES_MAX } from '../transfer/line-reader.ts';

const NOW = Date.parse('2030-01-01T00:00:00Z');
const values = new Map<string, string>();
const ttls = new Map<string, number | undefined>();
const scan = vi.fn<Db['scan']>();

async function put(key: Uint8Array, value: Uint8Array, conditions: WriteOptions = {}): Promise<void> {
  const name = Buffer.from(key).toString();
  if (conditions.ifAbsent && values.has(name)) throw new ConflictError(name, 0, 1);
  values.set(name, Buffer.from(value).toString());
  ttls.set(name, conditions.ttl);
}

beforeEach(() => {
  vi.spyOn(Date, 'now').mockReturnValue(NOW);
  vi.spyOn(connector, 'open').mockResolvedValue({ put, scan, close: async () => {} } as unknown as Db);
});
afterEach(() => void vi.restoreAllMocks());

async function load(input: string | Buffer, flags: readonly string[] = [], chunkBytes = 65_536) {
  values.clear();
  ttls.clear();
  const bytes = Buffer.from(input);
  const chunks = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) chunks.push(bytes.subarray(at, at + chunkBytes));
  const result = await runInProcess(['load', '-', ...flags], { stdin: Readable.from(chunks) });
  return { ...result, stored: Object.fromEntries(values) };
}

const records = [
  { key: '007', value: 'Zoë, "Z"\r\n€' },
  { key: 'b', value: '1.50' },
];
const expected = Object.fromEntries(records.map(({ key, value }) => [key, value]));
const jsonLines = records.map((record) => `${JSON.stringify(record)}\n`).join('');
const csv = 'key,value\r\n007,"Zoë, ""Z""\r\n€"\r\nb,1.50\r\n';
const kvs = records.map(({ key, value }) => ({
  key: Buffer.from(key).toString('base64'),
  create_revision: 2,
  mod_revision: 2,
  version: 1,
  value: Buffer.from(value).toString('base64'),
}));
const etcd = { header: { cluster_id: 1, revision: 3 }, kvs, count: 2 };
const etcdLines = kvs.map((pair) => JSON.stringify(pair)).join('\n');

test.each<[string, string | Buffer, ...string[]]>([
  ['JSON Lines', jsonLines],
  ['an array', JSON.stringify(records)],
  ['an indented array with a byte order mark', `\ufeff${JSON.stringify(records, undefined, 2)}`],
  ['indented objects', records.map((record) => JSON.stringify(record, undefined, 2)).join('\n')],
  ['CSV', csv],
  ['CSV with semicolons', 'sep=;\nValue;Key;\n"Zoë, ""Z""\r\n€";007;\n;;\n1.50;b'],
  ['CSV with spaces', 'key, value\n007, "Zoë, ""Z""\r\n€"\nb, 1.50\n'],
  ['TSV in UTF-16', Buffer.from('\ufeffkey\tvalue\r007\t"Zoë, ""Z""\r\n€"\rb\t1.50', 'utf16le')],
  ['big-endian UTF-16 without a mark', Buffer.from(jsonLines, 'utf16le').swap16()],
  ['Windows-1252', Buffer.from(csv.replace('€', '\x80'), 'latin1'), '--encoding', 'windows-1252'],
  ['gzip', gzipSync(csv)],
  [
    'named columns',
    csv.replace('key,value', 'ID,Full name'),
    '--key-field',
    'id',
    '--value-field',
    'full_name',
  ],
  ['an etcd response', JSON.stringify(etcd)],
  ['an indented etcd response', JSON.stringify(etcd, undefined, 2)],
  ['records from etcd', etcdLines, '--format', 'etcd'],
])('%s is loaded whatever the chunk size', async (_name, input, ...flags) => {
  for (const chunkBytes of [1, 7, 65_536]) {
    const { code, err, stored } = await load(input, flags, chunkBytes);
    expect({ code, err, stored }).toEqual({ code: 0, err: '', stored: expected });
  }
});

test('a record is stored identically from an array and from JSON Lines', async () => {
  const value = fc.oneof(
    fc.json({ stringUnit: 'binary', maxDepth: 1 }),
    fc.constantFrom('12345678901234567890', '["\\u00e9\\ud83d\\ude00\\/\\n", 1.0e5]', '"\ufeff]"'),
  );
  await fc.assert(
    fc.asyncProperty(
      fc.array(value, { minLength: 1, maxLength: 4 }),
      fc.integer({ min: 1, max: 40 }),
      async (texts, chunkBytes) => {
        const lines = texts.map((text, at) => `{"key":"k${at}","value":${text}}`);
        const { stored } = await load(lines.join('\n'));
        expect(Object.keys(stored)).toHaveLength(lines.length);
        expect((await load(`[${lines.join(' ,\n')}]`, [], chunkBytes)).stored).toEqual(stored);
      },
    ),
    { seed: 1, numRuns: 25 },
  );
});

test.each<[string | Buffer, RegExp]>([
  [etcdLines, /:1: this looks like a record from etcdctl.*--format etcd/],
  [JSON.stringify({ kvs, count: 2 }), /For etcdctl output, use --format etcd/],
  ['a,1\nb,2\n', /:1: not JSON.*use --format csv/],
  ['key,value,Key\n', /line 1: two columns are named "key"/],
  ['key,value\r\na,"1\r\n2"\r\nb,1,5\r\n', /:4: the header has 2 columns and this row has 3/],
  ['key,value\na\n', /:2: the header has 2 columns and this row has 1/],
  ['key,value\na,"1\nb,"2"\n', /line 2: a quote that opens a cell is not closed/],
  ['key,value\na,1\nb,"2\n', /line 3: a quote that opens a cell is not closed/],
  [Buffer.from('key,value\na,é\n', 'latin1'), /:2: not UTF-8.*--encoding/],
  [Buffer.from('[{"key":"a","value":"é  "}]', 'latin1'), /line 1: not UTF-8.*--encoding/],
  ['[\n{"key":"a","value":1},\n\n{"key":"b"}]', /:4: record 2: "value" is missing/],
  ['[{"key":"a","value":1} {"key":"b","value":1}]', /:1: record 1: not JSON/],
  ['[\n{"key":"a","value":1},\n{"key":', /line 3: .* truncated/],
  [gzipSync(jsonLines).subarray(0, 30), /gzip data is truncated/],
  ['PK\x03\x04', /save the sheet as CSV/],
  ['{"key":"a","value":1,"ttl":"soon"}', /:1: "ttl": "soon" is not a duration/],
  ['{"key":"a","value":1,"ifAbsent":"maybe"}', /:1: "ifAbsent" is "maybe"/],
])('invalid input %# names its cause', async (input, cause) => {
  const { code, err } = await load(input);
  expect([code, err]).toEqual([1, expect.stringMatching(cause)]);
});

test('a table without the columns names the flags that select them', async () => {
  const { err } = await load('id,name\n1,Ada\n', ['--format', 'csv']);
  expect(err).toMatch(/starts with "id,name".*--key-field and --value-field/);
});

test.each(['[{"key":"a","value":"', 'key,value\na,"'])(
  'an endless record after %j is not buffered',
  async (start) => {
    const filler = Buffer.alloc(1024 * 1024, 'x');
    let bytes = 0;
    function* endless() {
      yield Buffer.from(start);
      for (; ; bytes += filler.length) yield filler;
    }
    const { err } = await runInProcess(['load', '-'], {
      stdin: Readable.from(endless(), { objectMode: false }),
    });
    expect(err).toContain(`longer than ${LINE_BYTES_MAX} bytes`);
    expect(bytes).toBeLessThan(2 * LINE_BYTES_MAX);
  },
);

test('quotes inside an unquoted cell are data', async () => {
  expect((await load('key\tvalue\na\t{"b":"c"}\n')).stored).toEqual({ a: '{"b":"c"}' });
});

test.each<[string, string, ...string[]]>([
  ['{"key":"a","value":1,"note":1}\n{"key":"b","value":1,"note":2}', 'the field "note" is ignored'],
  [`\n> app@1.0.0 dump\n> flotilla dump ""\n\n${jsonLines}`, 'the npm banner'],
  [`Report\n\n${csv}`, 'the text above the header in line 3', '--format', 'csv'],
  [csv + csv, 'rows that repeat the header'],
  [JSON.stringify({ ...etcd, more: true }), 'etcd has more keys'],
  [JSON.stringify({ ...etcd, kvs: kvs.map((pair) => ({ ...pair, lease: 7 })) }), 'will not expire'],
])('skipped input %# causes one warning', async (input, warning, ...flags) => {
  const { code, err, stored } = await load(input, flags, 3);
  expect([code, Object.keys(stored).length]).toEqual([0, 2]);
  expect(err.trimEnd().split('\n')).toEqual([expect.stringContaining(warning)]);
});

describe('conditions and expiry', () => {
  test('ifAbsent keeps the existing value and is not a failure', async () => {
    const { code, out, stored } = await load('key,value,if_absent\na,1,\na,2,TRUE\nb,3,true\n', ['--json']);
    expect([code, stored]).toEqual([0, { a: '1', b: '3' }]);
    expect(JSON.parse(out)).toMatchObject({ stored: 2, existing: 1, failed: 0 });
  });

  test('ttl and expiresAt set the TTL, and an expired record is skipped', async () => {
    const rows = [
      'a,,1500,',
      'b,,7d,',
      'c,,-1,',
      'd,,1h,2030-01-01T01:00:05+01:00',
      'e,,,2029-12-31T00:00:00Z',
    ];
    const { out } = await load(['key,value,ttl,expiresAt', ...rows].join('\n'));
    expect(Object.fromEntries(ttls)).toStrictEqual({ a: 1_500, b: 604_800_000, c: undefined, d: 5_000 });
    expect(out).toContain('skipped 1 expired record');
  });

  test('--ignore-fields disables a field', async () => {
    const { err } = await load('{"key":"a","value":1,"ttl":300,"x":1}', ['--ignore-fields', 'ttl,x']);
    expect([err, [...ttls]]).toEqual(['', [['a', undefined]]]);
  });

  const found = (key: string, ttl?: number): KeyRecord =>
    Object.assign(new KeyRecord(key, Buffer.from(key), Buffer.from('v'), 1, 1), { ttl });

  test('the time between dump and load counts against the TTL', async () => {
    scan.mockImplementation(
      () => Readable.from([found('a', 60_000), found('b', Number.POSITIVE_INFINITY)]) as never,
    );
    const { out } = await runInProcess(['dump', '']);
    vi.spyOn(Date, 'now').mockReturnValue(NOW + 10_000);
    await load(out);
    expect(Object.fromEntries(ttls)).toStrictEqual({ a: 50_000, b: undefined });
  });

  test('dump continues with a warning when it meets a store that does not report TTLs', async () => {
    scan.mockImplementation(async function* ({ withTtl, after } = {}) {
      if (after === undefined) yield found('a');
      if (withTtl) throw new UnsupportedError('too old');
      yield found('b');
    });
    const { code, out, err } = await runInProcess(['dump', '']);
    expect([code, out]).toEqual([0, '{"key":"a","value":"v"}\n{"key":"b","value":"v"}\n']);
    expect(err).toMatch(/^warning: the dump omits expiry times/);
  });
});
