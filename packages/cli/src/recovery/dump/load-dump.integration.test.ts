import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { ConflictError, type Db, KeyRecord, type WriteOptions } from '@flotilla/client';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { LINE_BYTES_MAX } from '../../data/transfer/line-reader.ts';
import { isReceipt } from '../../data/transfer/receipts.ts';
import { WorkersFound } from '../../data/transfer/workers-found.ts';
import { connector } from '../../framework/connect.ts';
import { runInProcess } from '../../testing/run-in-process.ts';
import { QueueGuard } from '../restore/queue-guard.ts';

const NOW = Date.parse('2030-01-01T00:00:00Z');
const values = new Map<string, string>();
const ttls = new Map<string, number | undefined>();
const scan = vi.fn<Db['scan']>();
const get = vi.fn<Db['get']>();
const expiry = vi.fn<Db['expiry']>();

async function put(key: Uint8Array, value: Uint8Array, conditions: WriteOptions = {}): Promise<void> {
  const name = Buffer.from(key).toString();
  if (conditions.ifAbsent && values.has(name)) throw new ConflictError(name, 0, 1);
  values.set(name, Buffer.from(value).toString());
  ttls.set(name, conditions.ttl);
}

beforeEach(() => {
  vi.spyOn(Date, 'now').mockReturnValue(NOW);
  vi.spyOn(QueueGuard.prototype, 'begin').mockResolvedValue();
  vi.spyOn(QueueGuard.prototype, 'end').mockResolvedValue();
  vi.spyOn(connector, 'open').mockResolvedValue({
    put,
    atomic: ({ writes: [{ key, value }] }: { writes: [{ key: Uint8Array; value: Uint8Array }] }) =>
      put(key, value),
    scan: (options: { prefix: Uint8Array }) =>
      isReceipt(options.prefix) ? Readable.from([]) : scan(options),
    get,
    expiry,
    clusterId: 'c',
    count: async () => 0,
    close: async () => {},
  } as unknown as Db);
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
const consul = records.map(({ key }, at) => ({ key, flags: 0, value: kvs[at]?.value }));
const consulLines = consul.map((entry) => JSON.stringify(entry)).join('\n');
const border = '+------+-------+\n';
const box = `${border}| key  | value |\n${border}| a    | "x"   |\n${border}`;
const etcdLines = kvs.map((pair) => JSON.stringify(pair)).join('\n');

test.each<[string, string | Buffer, ...string[]]>([
  ['JSON Lines', jsonLines],
  ['an array', JSON.stringify(records)],
  ['an indented array with a byte order mark', `\ufeff${JSON.stringify(records, undefined, 2)}`],
  ['indented objects', records.map((record) => JSON.stringify(record, undefined, 2)).join('\n')],
  ['CSV', csv],
  ['CSV with semicolons', 'sep=;\nValue;Key;\n"Zoë, ""Z""\r\n€";007;\n;;\n1.50;b'],
  ['CSV with spaces', 'key, value\n007, "Zoë, ""Z""\r\n€"\nb, 1.50\n'],
  [
    'TSV in UTF-16',
    Buffer.from('\ufeffkey\tvalue\r007\t"Zoë, ""Z""\r\n€"\rb\t1.50', 'utf16le'),
    '--format',
    'spreadsheet',
  ],
  ['big-endian UTF-16 without a mark', Buffer.from(jsonLines, 'utf16le').swap16(), '--encoding', 'utf-16be'],
  [
    'a mark that contradicts the option',
    Buffer.from(`\ufeff${csv}`, 'utf16le').swap16(),
    '--encoding',
    'latin1',
  ],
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
  ['a map', JSON.stringify(expected), '--format', 'map'],
  ['a Consul export', JSON.stringify(consul, undefined, '\t'), '--format', 'consul'],
  ['records from Consul', consulLines, '--format', 'consul'],
  ['records from etcd', etcdLines, '--format', 'etcd'],
])('%s is loaded whatever the chunk size', async (_name, input, ...flags) => {
  for (const chunkBytes of [1, 7, 65_536]) {
    const { code, err, stored } = await load(input, flags, chunkBytes);
    expect({ code, err, stored }).toEqual({ code: 0, err: '', stored: expected });
  }
});

test('--encoding utf-8 keeps a NUL character', async () => {
  expect((await load('key,value\na,1\x002\n', ['--encoding', 'utf-8'])).stored).toEqual({ a: '1\x002' });
});

test('a record is stored identically from an array and from JSON Lines', async () => {
  const value = fc.oneof(
    fc.json({ stringUnit: 'binary', maxDepth: 1 }),
    fc.constantFrom('12345678901234567890', '["\\u00e9\\ud83d\\ude00\\/\\n", 1.0e5]', '"\ufeff]"'),
  );
  await fc.assert(
    fc.property(
      fc.array(value, { minLength: 1, maxLength: 4 }),
      fc.integer({ min: 1, max: 40 }),
      async (texts, chunkBytes) => {
        const lines = texts.map((text, at) => `{"key":"k${at}","value":${text}}`);
        const { stored } = await load(lines.join('\n'), ['--format', 'json']);
        expect(Object.keys(stored)).toHaveLength(lines.length);
        expect((await load(`[${lines.join(' ,\n')}]`, [], chunkBytes)).stored).toEqual(stored);
        const members = texts.map((text, at) => `"k${at}" : ${text}`);
        expect((await load(`{${members.join(',')}}`, ['--format', 'map'], chunkBytes)).stored).toEqual(
          stored,
        );
      },
    ),
    { seed: 1, numRuns: 25 },
  );
});

test.each<[string | Buffer, RegExp]>([
  [etcdLines, /:1: this looks like a record from etcdctl.*--format etcd/],
  [JSON.stringify({ kvs, count: 2 }), /For etcdctl output, use --format etcd/],
  ['a,1\nb,2\n', /:1: not JSON.*use --format csv/],
  ['{"id":1,"name":"Ada"}\n{"id":2,"name":"Alan"}', /:1: "key" is missing.*--key-field/],
  ['{"a":"1","b":"2"}', /:1: "key" is missing.*--format map/],
  ['{"key":"a","name":"b"}', /:1: "value" is missing.*--whole-record/],
  [JSON.stringify({ records }), /:1: "key" is missing.*found "records".*jq \.records /],
  [JSON.stringify({ 'my list': records }, undefined, 2), /jq '\."my list"' /],
  ['{"key":"a","value":1,}', /:1: not JSON: remove the comma/],
  [jsonLines.replaceAll('\n', '\r'), /CR alone/],
  ['export HOSTS=a,b\n', /looks like a \.env/],
  ['hosts: a, b\n', /looks like YAML/],
  ['error: "the dump is incomplete after 0 records"\n', /lacks records.*make a new dump/],
  ['{"a":"1","b":', /:1: not JSON/],
  ['key,value,ttl\na,1,1.2345E+03', /:2: "ttl" is "1.2345E\+03": use a whole number/],
  ['key,value,ttl\na,1,5.000', /:2: "ttl" is "5.000"/],
  ['key,value,ttl\na,1,1E+20', /:2: "ttl" is "1E\+20"/],
  ['key,value,Key\n', /two columns are named "key"/],
  ['key,value\r\na,"1\r\n2"\r\nb,1,5\r\n', /:4: the table has 2 columns and this row has 3/],
  ['key,value\na\n', /:2: the table has 2 columns and this row has 1/],
  ['key,value\na,"1\nb,"2"\n', /line 2: a quote that opens a cell is not closed/],
  ['key,value\na,1\nb,"2\n', /line 3: a quote that opens a cell is not closed/],
  [Buffer.from(jsonLines, 'utf16le'), /a NUL character.*--encoding utf-16le/],
  [Buffer.from('key,value\na,1\n', 'utf16le').swap16(), /a NUL character.*--encoding/],
  // As after >> in Windows PowerShell.
  [Buffer.concat([Buffer.from('key,value\na,1\n'), Buffer.from('b,2\n', 'utf16le')]), /a NUL character/],
  [Buffer.from('key,value\na,é\n', 'latin1'), /:2: not UTF-8.*--encoding/],
  [Buffer.from('[{"key":"a","value":"é  "}]', 'latin1'), /line 1: not UTF-8.*--encoding/],
  ['[\n{"key":"a","value":1},\n\n{"key":"b"}]', /:4: record 2: "value" is missing/],
  ['[{"key":"a","value":1} {"key":"b","value":1}]', /:1: record 1: not JSON/],
  ['[\n{"key":"a","value":1},\n{"key":', /line 3: .* truncated/],
  [gzipSync(jsonLines).subarray(0, 30), /gzip data is truncated/],
  ['{"key":["a","b"],"value":1}', /:1: "key" is a list.*--key-separator/],
  [`${box}| b    | x|y   |\n`, /:6: this row does not match the header.*mysql --batch/],
  [`${box}| b    | x|    |\n`, /:6: this row does not match the header/],
  [`${box}| b    | x\ny |\n`, /:6: this row does not match the header/],
  ['| key | value |\n|---|---|\n| a | x|y |\n', /:3: this row has more cells than the header/],
  ['┌─────┬───────┐\n│ key │ value │\n', /export it as CSV/],
  ['REDIS0011\xfa', /RDB file.*redis_export/],
  ['SET     a b\n', /Redis commands.*redis_export/],
  ['-- MySQL dump 10.19\n', /this is SQL.*mysqldump --tab/],
  ['{"key":"a","value":1,"key":"b"}', /"key" appears twice/],
  ['{"key":"a","keyHex":"62","value":1}', /both "key" and "keyHex"/],
  ['key,value\na,1\nkey,value\nb,2', /:3: this row repeats the header/],
  ['key,value\na,"{\\"b\\":1}"\n', /line 2: a quote .*--format mysql-csv/],
  ['{"key":"a","value":1,"expiresAt":"2020-01-01 00:00:00 CST"}', /use Unix time.*--ignore-fields/],
  ['key,value,expiresAt\na,1,3600', /use Unix time/],
  ['key,value,expiresAt\na,1,1.9E+09', /use Unix time/],
  ['PK\x03\x04', /save the sheet as CSV/],
  ['{"key":"a","value":1,"ttl":"soon"}', /:1: "ttl": "soon" is not a duration/],
  ['{"key":"a","value":1,"ifAbsent":"maybe"}', /:1: "ifAbsent" is "maybe"/],
])('invalid input %# names its cause', async (input, cause) => {
  const { code, err } = await load(input);
  expect([code, err]).toEqual([1, expect.stringMatching(cause)]);
});

test.each([
  ['key\tvalue\na\tC:\\x\n', '--format postgres-text', /:2: "\\\\x" is not an escape/],
  ['key\tvalue\n\\N\t1\n', '--format postgres-text', /:2: "key" is null/],
  ['key\tvalue\na\t1', '--format postgres-text', /:2: .*the export is truncated/],
  ['key,value\na,1\n', '--format postgres-text', /no header row.*separated by "\\t"/],
  ['a,1\nkey,value\nb,2\n', '--format csv', /line 1: this line is above the header/],
  ['key,value\na,1\n', '--columns key,value', /:1: this row is a header: omit --columns/],
  ['{"a":"1" "b":"2"}', '--format map', /:1: record 1: not JSON/],
  ['{"a":"1", 2:"b"}', '--format map', /:1: record 2: not JSON/],
  ['{\n"a":1,\n"":2}', '--format map', /:3: record 2: the key is empty/],
  ['{"a":1,"a":2}', '--format map', /"a" is repeated/],
  ['key,value,ttl\na,1,1893456005', '--ttl-unit s', /more than 31 years.*--expires-field ttl/],
  ['id,ttl\na,5', '--key-field id --expires-field tll', /no column is named "tll"/],
  ['{"key":"a","ttl":5}', '--whole-record --expires-field tll', /no record has a lifetime in "tll"/],
  ['{"Item":{"id":{"S":"a"}}}', '--format dynamodb --key-field id', /--expires-field NAME, or --permanent/],
  ...['{"S":"4102444800"}', '{"N":"4102444800000"}', '{"N":"1500000000"}'].map(
    (ttl): [string, string, RegExp] => [
      `{"Item":{"id":{"S":"a"},"ttl":${ttl}}}`,
      '--format dynamodb --key-field id --expires-field ttl',
      /DynamoDB ignores this "ttl"/,
    ],
  ),
  ['{"Item":{"id":"a"}}', '--format dynamodb --permanent', /"id" is not in DynamoDB JSON/],
  [jsonLines, '--null x', /--null does not apply to the format json.*Nothing was stored/],
  [jsonLines, '--format postgres-json --columns a,b', /--columns does not apply/],
  [JSON.stringify(etcd), '--key-field id', /--key-field does not apply to the format etcd/],
  ['{}', '--format redis --ttl-unit ms', /--ttl-unit does not apply/],
  [csv, '--key-separator /', /--key-separator needs several columns/],
  [csv, '--key-field key,value', /add an option like --key-separator/],
  [csv, '--permanent --time-zone UTC', /--time-zone has no field/],
  ['{"key":["a",{}],"value":1}', '--key-separator /', /:1: a part of "key" is \{\}/],
  ['{"key":"","value":1}', '--prefix a', /:1: the key is empty/],
  [
    `key,value\n${'k'.repeat(1023)},1\n${'k'.repeat(1024)},1`,
    '--prefix a',
    /^error: [^\n]*:3: with --prefix, the key has 1025/,
  ],
  ['key\tvalue\tttl\na\t1\n2\t\\N', '--format mysql-batch', /:2: the table has 3 columns/],
  ['key,value\na', '--encoding utf-16le', /not valid utf-16le.*--encoding/],
  [jsonLines, '--hex', /--hex needs --prefix/],
  [jsonLines, '--time-zone Europe/Atlantis', /--time-zone: .* is unknown/],
  [jsonLines, '--time-zone BST', /--time-zone: .* is ambiguous/],
])('invalid input %# with options names its cause', async (input, flags, cause) => {
  const { code, err } = await load(input, flags.split(' '));
  expect([code, err]).toEqual([1, expect.stringMatching(cause)]);
});

test('a table without the columns names the flags that select them', async () => {
  const { err } = await load('id,name\n1,Ada\n', ['--format', 'csv']);
  expect(err).toMatch(/starts with "id,name".*--columns.*--key-field and --value-field/);
});

test.each(['[{"key":"a","value":"', '{\n"a":"', 'key,value\na,"'])(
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

const bareQuotes = 'key\tvalue\na\t"x" y\nb\t{"x":"y"}\nc\t"z"\n';
const people = 'ID;Full name;2024;\n007;"Ada ""A""";"";\n';
const words = (flags: string): string[] =>
  flags
    .split(' ')
    .filter(Boolean)
    .map((word) => (word === "''" ? '' : word));
const etcdWith = (fields: object): string => JSON.stringify({ ...etcd, kvs: [{ ...kvs[1], ...fields }] });

async function expectStored(input: string, flags: string, stored: Record<string, string>): Promise<void> {
  for (const chunkBytes of [1, 65_536]) {
    const result = await load(input, words(flags), chunkBytes);
    expect({ code: result.code, err: result.err, stored: result.stored }).toEqual({
      code: 0,
      err: '',
      stored,
    });
  }
}

test.each<[string, string, string, Record<string, string>]>([
  [
    "Consul's API",
    '[{"LockIndex":0,"Key":"a/","Flags":0,"Value":null},{"Key":"a/b","Flags":0,"Value":"YWJj"}]',
    '--format consul',
    { 'a/': '', 'a/b': 'abc' },
  ],
  ['Consul without flags', '[{"key":"a","value":"YQ=="}]', '--format consul', { a: 'a' }],
  ['base64', '[{"key":"a","value":"YQ=="}]', '', { a: 'YQ==' }],
  ['a numeric key', '{"key":12345678901234567890,"value":1}', '', { '12345678901234567890': '1' }],
  [
    'a key in parts',
    '{"key":["a\\u00e9", 12345678901234567890, true],"value":1}',
    '--key-separator :',
    { 'aé:12345678901234567890:true': '1' },
  ],
  [
    'a nested key in two fields',
    '{"t":"a","user":{"id": 12345678901234567890}}',
    '--key-field t,user.id --key-separator / --whole-record',
    { 'a/12345678901234567890': '{"t":"a","user":{"id":12345678901234567890}}' },
  ],
  [
    'a key in two columns',
    't,id,value\na,1,x\nb,1,y',
    '--key-field t,id --key-separator /',
    { 'a/1': 'x', 'b/1': 'y' },
  ],
  ['no header', 'a;1\nb;2,5', '--columns key,value', { a: '1', b: '2,5' }],
  ['a prefix', 'id,name\n1,Ada', '--key-field id --prefix user/', { 'user/1': '{"id":"1","name":"Ada"}' }],
  ['a prefix in hexadecimal', '{"keyHex":"62","value":1}', '--prefix 61 --hex', { ab: '1' }],
  ['mysql', `${box}1 row in set (0.00 sec)\n`, '', { a: '"x"' }],
  ['a Windows path', 'key\tvalue\na\tC:\\temp\\x', '', { a: 'C:\\temp\\x' }],
  ['a backslash in a dump', '{"key":"a","value":"C:\\\\temp"}', '', { a: 'C:\\temp' }],
  ['the replacement character', 'key,value\na,\ufffd', '', { a: '\ufffd' }],
  ['a repeat inside a value', '{"key":"a","value":{"b":1,"b":2}}', '', { a: '{"b":1,"b":2}' }],
  ['Markdown', '| key | value |\n|:--|--:|\n| a | 1 \\| 2 |\n| - | - |', '', { a: '1 | 2', '-': '-' }],
  ['psql', ' key | value \n-----+-------\n a   | voilà\n(1 row)\n', '', { a: 'voilà' }],
  ['a code fence', '```csv\nkey,value\na,1\n```', '--format csv', { a: '1' }],
  ['a title', `Report\n\n${csv}`, '--format csv', expected],
  ['the banner of npm', `\n> app@1.0.0 dump\n> flotilla dump ""\n\n${jsonLines}`, '', expected],
  ['sqlcmd', 'key,value\n---,-----\na,1\n\n(1 rows affected)', '', { a: '1' }],
  ['quoted dashes and comments', 'key,value\n"---",---\n"#a",1', '', { '---': '---', '#a': '1' }],
  ['a comment', 'key,value\r\n# note\r\na,1', '', { a: '1' }],
  ['null in JSON', '{"key":"a","value":null}', '', { a: 'null' }],
  [
    'a map',
    '{"key":[{"id":1}],"value":null,"ttl":5}',
    '--format map',
    { key: '[{"id":1}]', value: 'null', ttl: '5' },
  ],
  ['TSV with a quoted header', '"key"\t"value"\n"a"\t"z"', '', { a: 'z' }],
  ['whole rows', people, '--key-field id', { '007': '{"ID":"007","Full name":"Ada \\"A\\"","2024":""}' }],
  ['part of each row', people, '--key-field id --ignore-fields id,full_name', { '007': '{"2024":""}' }],
  [
    'empty cells that are not stored',
    'key,value,valueHex,ttl,x\na,1,,,\nb,,32,,\nc,"",,,',
    '--ignore-fields x',
    { a: '1', b: '2', c: '' },
  ],
  [
    'a dump with backslashes',
    '{"key":"a","value":"C:\\\\temp","expiresAt":"2031-01-01T00:00:00.000Z"}\r\n',
    '',
    { a: 'C:\\temp' },
  ],
  ['whole rows with a value', 'key,value\na,1', '--whole-record', { a: '{"key":"a","value":"1"}' }],
  ['whole objects', '{"id": 7, "n": 1.0}', '--key-field id --whole-record', { 7: '{"id":7,"n":1.0}' }],
])('%s: the values', (_name, input, flags, stored) => expectStored(input, flags, stored));

test.each<[string, string, string, string, Record<string, string>]>([
  ['another column', 'id,value,x,y\na,1,,2', '--key-field id', '--ignore-fields x,y', { a: '1' }],
  [
    'another field',
    '{"key":"a","value":1,"x":2}',
    '',
    '--whole-record',
    { a: '{"key":"a","value":1,"x":2}' },
  ],
  ['TTL in JSON', '{"key":"a","value":1,"TTL":"5s"}', '', '--ttl-field TTL', { a: '1' }],
  [
    'expires_at in JSON',
    '{"key":"a","value":1,"expires_at":1500000000}',
    '',
    '--expires-field expires_at',
    {},
  ],
  ['a ttl without a unit', '{"key":"a","value":1,"ttl":5}', '', '--ttl-unit s', { a: '1' }],
  ['a time without a zone', 'key,value,expiresAt\na,1,2020-01-01 00:00:00', '', '--time-zone UTC', {}],
  ['whole rows with a ttl', 'id,ttl\na,5', '--key-field id', '--permanent', { a: '{"id":"a","ttl":"5"}' }],
  ['a repeated key', 'key,value\na,1\nb,2\na,3', '', '--allow-repeats', { a: '3', b: '2' }],
  [
    'a quote that starts a TSV cell',
    bareQuotes,
    '',
    '--format literal',
    { a: '"x" y', b: '{"x":"y"}', c: '"z"' },
  ],
  ['a quoted TSV cell', 'key\tvalue\na\t"1\nb\t2"', '', '--format spreadsheet', { a: '1\nb\t2' }],
  ['an escape', 'key\tvalue\na\t1\\n2\n', '', '--format postgres-text', { a: '1\n2' }],
  ['a backslash', 'key\tvalue\na\t1\\n2', '', '--format literal', { a: '1\\n2' }],
  ['an escape in CSV', 'key,value\na,"1\\\\2"\n', '', '--format mysql-csv', { a: '1\\2' }],
  ['NULL in a box', box.replace('"x" ', 'NULL'), '', '--format literal', { a: 'NULL' }],
  ['NULL in CSV', 'id,x\na,NULL', '--key-field id', '--null NULL', { a: '{"id":"a","x":null}' }],
  [
    'two kinds of empty cells',
    'id,x,y\na,,""\n',
    '--key-field id',
    '--format postgres-csv',
    { a: '{"id":"a","x":null,"y":""}' },
  ],
  [
    'only NULLs in CSV',
    'id,x\na,\n',
    '--key-field id',
    '--format postgres-csv',
    { a: '{"id":"a","x":null}' },
  ],
  ['an empty cell in TSV', 'id\tx\na\t\n', '--key-field id', "--null ''", { a: '{"id":"a","x":null}' }],
  ['an empty value', 'key,value,valueHex\na,,', '', '--format spreadsheet', { a: '' }],
  [
    'an empty part of a key',
    'a,b,value\n1,,x',
    '--key-field a,b --key-separator /',
    '--format spreadsheet',
    { '1/': 'x' },
  ],
  [
    'a JSON column from COPY',
    '{"key":"a","value":["1\\\\n2"]}',
    '',
    '--format postgres-json',
    { a: '["1\\n2"]' },
  ],
  [
    'a row from COPY',
    '{"key":"a","x":"\\\\t"}',
    '--whole-record',
    '--format postgres-json',
    { a: '{"key":"a","x":"\\t"}' },
  ],
  ['a NULL value', 'key\tvalue\na\t\\N\n\\.\n', '--format postgres-text', "--default-value ''", { a: '' }],
  ['JSON from COPY', '{"key" : "a", "value" : "1\\\\n2"}', '', '--format postgres-json', { a: '1\n2' }],
  ['a possible comment', 'key,value\n#fff,white', '', '--format spreadsheet', { '#fff': 'white' }],
  ['a possible rule', 'key|value\n-|-', '', '--format literal', { '-': '-' }],
  ['a rounded key', 'key,value\n1.2E+11,1E+03', '', '--format spreadsheet', { '1.2E+11': '1E+03' }],
  ['a map', JSON.stringify(expected, undefined, 2), '', '--format map', expected],
  ['a Consul export', JSON.stringify(consul), '', '--format consul', expected],
  [
    "Consul's flags",
    '[{"key":"a","flags":7,"value":"YQ=="}]',
    '--format consul',
    '--ignore-fields flags',
    { a: 'a' },
  ],
  ['an etcd key without a value', etcdWith({ value: undefined }), '', "--default-value ''", { b: '' }],
  ['an etcd lease', etcdWith({ lease: 7 }), '', '--ignore-fields lease', { b: '1.50' }],
  ['a part of etcd', JSON.stringify({ ...etcd, more: true }), '', '--allow-partial', expected],
  ['a Redis map', '{"a":{"type":"string","value":"1"}}', '', '--format redis', { a: '1' }],
  [
    'a Redis line',
    '{"db":0,"key":"a","ttl":-1,"type":"string","value":"1","size":1}',
    '',
    '--format redis',
    { a: '1' },
  ],
  [
    'a Redis hash',
    '{"a":{"type":"hash","value":{"b": "1"}}}',
    '--format redis',
    '--ignore-fields type',
    { a: '{"b":"1"}' },
  ],
  [
    'NULL of mysql --batch',
    'id\tx\na\tNULL\n',
    '--format mysql-batch --key-field id',
    '--null NULL',
    { a: '{"id":"a","x":null}' },
  ],
  [
    'U+FFFD in a Redis value',
    '{"a":{"value":"\\ufffd"}}',
    '--format redis',
    '--allow-replacement-character',
    { a: '\ufffd' },
  ],
  [
    'U+FFFD in a Redis key',
    '{"key":"\ufffd","value":"1"}',
    '--format redis',
    '--allow-replacement-character',
    { '\ufffd': '1' },
  ],
  ['a job', '{"key":"shop/queue/{pay}/j/1","value":1}', '', '--queues', { 'shop/queue/{pay}/j/1': '1' }],
])('%s is refused, and the advice works', async (_name, input, flags, advice, stored) => {
  const { code, err } = await load(input, words(flags));
  expect([code, err]).toEqual([1, expect.stringContaining(advice)]);
  await expectStored(input, `${flags} ${advice}`, stored);
});

describe('an export', () => {
  const notes = [null, '', 'a\tb\nc\rd\\e', '{"b":"c","d":1}', '\\N', '"Zoë\r'];
  const rows = Object.fromEntries(notes.map((note, at) => [at, JSON.stringify({ id: `${at}`, note })]));
  const copied = Object.values(rows).map((row) => row.replaceAll('\\', '\\\\'));

  // The cells are those that PostgreSQL 15 and MariaDB 10.11 write.
  test.each<[string, string, string, string[]]>([
    ['postgres-text', '\t', '\n', ['\\N', '', 'a\\tb\\nc\\rd\\\\e', '{"b":"c","d":1}', '\\\\N', '"Zoë\\r']],
    ['postgres-csv', ',', '\n', ['', '""', '"a\tb\nc\rd\\e"', '"{""b"":""c"",""d"":1}"', '\\N', '"""Zoë\r"']],
    ['mysql-outfile', '\t', '\n', ['\\N', '', 'a\\\tb\\\nc\rd\\\\e', '{"b":"c","d":1}', '\\\\N', '"Zoë\r']],
    [
      'mysql-batch --null NULL',
      '\t',
      '\n',
      ['NULL', '', 'a\\tb\\nc\rd\\\\e', '{"b":"c","d":1}', '\\\\N', '"Zoë\r'],
    ],
    [
      'mysql-csv',
      ',',
      '\n',
      ['\\N', '""', '"a\tb\\\nc\rd\\\\e"', '"{\\"b\\":\\"c\\",\\"d\\":1}"', '"\\\\N"', '"\\"Zoë\r"'],
    ],
    [
      'mysql-csv',
      ';',
      '\r\n',
      ['\\N', '""', '"a\tb\nc\\\rd\\\\e"', '"{\\"b\\":\\"c\\",\\"d\\":1}"', '"\\\\N"', '"\\"Zoë\\\r"'],
    ],
  ])('as %s with %j keeps its escapes and NULLs', async (format, delimiter, end, cells) => {
    const body = cells.map((cell, at) => at + delimiter + cell + end).join('');
    await expectStored(body, `--format ${format} --key-field id --columns id,note`, rows);
    await expectStored(`id${delimiter}note${end}${body}`, `--format ${format} --key-field id`, rows);
  });

  test.each([
    ['text', copied],
    ['text with a header', ['row_to_json', ...copied]],
    ['CSV', ['to_jsonb', ...Object.values(rows).map((row) => `"${row.replaceAll('"', '""')}"`)]],
  ])('of JSON by COPY as %s keeps its escapes', (_name, lines) =>
    expectStored(lines.join('\n'), '--format postgres-json --key-field id --whole-record', rows),
  );

  test('of mysql --batch can have the text NULL, and NULL in an ignored column', async () => {
    const [input, flags] = ['id\tx\na\tNULL\n', '--format mysql-batch --key-field id'];
    await expectStored(input, `${flags} --null \\N`, { a: '{"id":"a","x":"NULL"}' });
    await expectStored(input, `${flags} --ignore-fields x`, { a: '{"id":"a"}' });
  });

  test('of Redis keeps its lifetimes', async () => {
    const fields = {
      a: { ttl: 86_400 },
      b: { ttl: -1 },
      c: {},
      d: { ttl: 0 },
      e: { ttl: 9, expireat: NOW / 1000 + 1.5 },
    };
    const entries = Object.entries(fields).map(
      ([key, each]) => [key, { type: 'string', value: key, ...each }] as const,
    );
    const lines = entries.map(([key, entry]) => JSON.stringify({ db: 0, key, ...entry })).join('\n');
    for (const input of [JSON.stringify(Object.fromEntries(entries), undefined, 4), lines]) {
      await expectStored(input, '--format redis', { a: 'a', b: 'b', c: 'c', e: 'e' });
      expect([...ttls.values()]).toStrictEqual([86_400_000, undefined, undefined, 1_500]);
    }
    expect((await load(lines.replace('"db":0', '"db":1'), words('--format redis'))).err).toContain(
      'is in database 1',
    );
  });

  test('of Redis is refused if its exporter has shifted values or rounded scores', async () => {
    const shifted = '{"s":{"type":"stream"},"a":{"type":"string","value":"of b"}}';
    for (const flags of ['--format redis', '--format redis --continue-on-error']) {
      const { code, err, stored } = await load(shifted, words(flags));
      expect([code, stored, err]).toEqual([1, {}, expect.stringContaining('Use no record of this file')]);
    }
    const flags = '--format redis --ignore-fields type';
    const { code, err } = await load('{"z":{"type":"zset","value":[[1,"m"]]}}', words(flags));
    expect([code, err]).toEqual([1, expect.stringContaining('whose scores this exporter rounds')]);
    expect(err).not.toContain('--continue-on-error');
    await expectStored('{"z":{"type":"zset","value":[["m",1.5]]}}', flags, { z: '[["m",1.5]]' });
  });

  test('of DynamoDB keeps its types and lifetimes', async () => {
    const ttl = NOW / 1000 + 60;
    const more = {
      L: [{ NULL: true }, { BOOL: false }, { M: { b: { B: 'AA==' } } }, { NS: ['12345678901234567890.5'] }],
    };
    const items = [
      { id: { S: 'a' }, ttl: { N: `${ttl}` } },
      { id: { N: '2' }, more },
      { id: { S: 'c' }, ttl: { N: `${ttl - 120}` } },
    ];
    const input = items.map((Item) => JSON.stringify({ Item })).join('\n');
    expect((await load(input, words('--key-field id'))).err).toContain('use --format dynamodb');
    await expectStored(input, '--format dynamodb --key-field id --expires-field ttl', {
      a: `{"id":"a","ttl":${ttl}}`,
      2: '{"id":2,"more":[null,false,{"b":"AA=="},[12345678901234567890.5]]}',
    });
    expect([...ttls.values()]).toStrictEqual([60_000, undefined]);
    await load(
      `"id","ttl"\n"a","${ttl}"\n"b",""\n"c","1500000000"\n`,
      words('--key-field id --expires-field ttl'),
    );
    expect(Object.fromEntries(ttls)).toStrictEqual({ a: 60_000, b: undefined });
  });
});

test('a file is checked before anything is stored', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'flotilla-load-'));
  const file = join(directory.path, 'records.csv');
  const rows = Array.from({ length: 5_000 }, (_, at) => `k${at},v\n`).join('');
  writeFileSync(file, `key,value\n${rows}k7,again\n`);
  values.clear();
  const { code, out, err } = await runInProcess(['load', file, '--json']);
  expect([code, JSON.parse(out), values.size]).toMatchObject([1, { stored: 0, resumeLine: 1 }, 0]);
  expect(err).toMatch(/"line":5002.*k7.* is repeated.*Nothing was stored/s);
  writeFileSync(file, `key,value\n${rows}`);
  expect([(await runInProcess(['load', file])).code, values.size]).toEqual([0, 5_000]);
});

test('queues and locks are skipped, and receipts are copied', async () => {
  const keys = [
    'a',
    'shop/queue/{pay}/j/1',
    'shop/queue/{pay}/r/1',
    'shop/flotilla/lock/x',
    'flotilla/request/1',
  ];
  const input = keys.map((key) => JSON.stringify({ key, value: 'v', ttl: '1h' })).join('\n');
  for (const flag of ['--if-absent', '--skip-queues']) {
    const { code, out, stored } = await load(input, [flag]);
    expect([code, Object.keys(stored)]).toEqual([0, ['a', 'flotilla/request/1']]);
    expect(out).toContain('skipped 1 lock; skipped 2 records of queues');
  }
  expect(Object.keys((await load(input, ['--queues'])).stored)).toEqual([keys[0], keys[1], keys[4]]);
  const again = '{"key":"flotilla/request/1","value":"cancelled"}';
  expect(
    (await load(`${input}\n${again}`, ['--queues', '--allow-repeats'])).stored['flotilla/request/1'],
  ).toBe('v');
});

test.each(['--queues', '--queues --if-absent --continue-on-error'])(
  'a worker stops a load with %s',
  async (flags) => {
    vi.mocked(QueueGuard.prototype.begin).mockImplementation(async function (this: QueueGuard) {
      if (this.queues.length > 0) throw new WorkersFound('it has workers', 'not-applied');
    });
    const { code, err, stored } = await load('{"key":"queue/{pay}/j/1","value":1}', words(flags));
    expect([code, err.trim(), stored]).toEqual([1, 'error: it has workers', {}]);
  },
);

test('a line is stored while the pipe is idle', async () => {
  values.clear();
  const stdin = new PassThrough();
  stdin.write('{"key":"a","value":"YQ=="}\n');
  const loading = runInProcess(['load', '-'], { stdin });
  await expect.poll(() => values.get('a'), { timeout: 4_000 }).toBe('YQ==');
  stdin.end();
  expect((await loading).code).toBe(0);
});

test('an unclosed first line does not turn JSON Lines into a map', async () => {
  expect((await load(`{"a":\n${jsonLines}}`, ['--continue-on-error'])).stored).toEqual(expected);
});

test.each<[string, string, number, (key: string, value: string) => string]>([
  ['map', '{"key":"a"', 64, (key, value) => `,"${key}":"${value}"`],
  ['consul', '[', 64, (key, value) => `{"key":"${key}","flags":0,"value":"${value}"},`],
])('endless input in the format %s is stored while it is read', async (format, start, repeats, recordOf) => {
  const value = 'YWJj'.repeat(repeats);
  values.clear();
  let bytes = 0;
  function* untilStored() {
    yield Buffer.from(start);
    for (; values.size === 0 && bytes < 2 * LINE_BYTES_MAX; bytes += value.length)
      yield Buffer.from(recordOf(`k${bytes}`, value));
  }
  const { err } = await runInProcess(['load', '-', '--format', format], {
    stdin: Readable.from(untilStored(), { objectMode: false }),
  });
  expect([err, values.size]).toEqual([
    expect.stringContaining('truncated'),
    expect.toSatisfy((size) => size >= 100),
  ]);
  expect(bytes).toBeLessThan(2 * LINE_BYTES_MAX);
});

test('quotes inside an unquoted cell are data', async () => {
  expect((await load('key\tvalue\na\t{"b":"c"}\n')).stored).toEqual({ a: '{"b":"c"}' });
});

describe('conditions and expiry', () => {
  test('ifAbsent keeps the existing value and is not a failure', async () => {
    const { code, out, stored } = await load('key,value,if_absent\na,1,\na,2,TRUE\nb,3,true\n', ['--json']);
    expect([code, stored]).toEqual([0, { a: '1', b: '3' }]);
    expect(JSON.parse(out)).toMatchObject({ stored: 2, existing: 1, failed: 0 });
  });

  test('ttl and expiresAt set the TTL, and an expired record is skipped', async () => {
    const rows = [
      'a,1,1500,',
      'b,1,7d,',
      'c,1,-1,',
      'd,1,1h,2030-01-01T01:00:05+01:00',
      'e,1,,2029-12-31T00:00:00Z',
    ];
    const { out } = await load(['key,value,ttl,expiresAt', ...rows].join('\n'), ['--ttl-unit', 'ms']);
    expect(Object.fromEntries(ttls)).toStrictEqual({ a: 1_500, b: 604_800_000, c: undefined, d: 5_000 });
    expect(out).toContain('skipped 1 expired record');
  });

  test.each([
    '2030-01-01 00:00:05+00',
    '2029-12-31 16:00:05.000123-08',
    '2030-01-01 05:30:05.0000000 +05:30',
    '2030-01-01 00:00:05 UTC',
    '2029-12-31 16:00:05 GMT -0800',
    '2030-01-01 02:00:05 UTC +02',
    '2029-12-31 16:00:05 GMT-8',
    '2030-01-01 05:30:05 UTC +5:30',
    '2030-01-01 05:45:05 +0545 +0545',
    '2030-01-01 01:00:05 +0100 CET',
    '2030-01-01T01:00:05+01:00[Europe/Paris]',
    '2030-01-01t00:00:05,000z',
    '20300101T000005Z',
    '1893456005',
    '1893456005.0004',
    '1893456005000',
    '1893456005000000',
    '1893456005000000000',
    '1.893456005E+09',
    'Tue, 01 Jan 2030 00:00:05 GMT',
    'Tue Jan 01 2030 01:00:05 GMT+0100 (Central European Standard Time)',
  ])('expiresAt may be %s', async (time) => {
    const { err } = await load(`key;value;expires_at\na;1;${time}`);
    expect([err, ttls.get('a')]).toEqual(['', 5_000]);
  });

  test.each([
    '"0001-01-01T00:00:00Z"',
    '"0001-01-01 00:00:00 +0000 UTC"',
    '"0000-12-31T16:07:02-07:52"',
    '"0000-00-00 00:00:00"',
    '-62135596800',
    '0',
    '-1',
  ])('expiresAt %s means no expiry', async (time) => {
    const { err } = await load(`{"key":"a","value":1,"expiresAt":${time}}`);
    expect([err, [...ttls]]).toEqual(['', [['a', undefined]]]);
  });

  test.each([
    ['2030-01-02', 'UTC', '2030-01-02T00:00Z'],
    ['2030/01/02 9:00', '-03:30', '2030-01-02T12:30Z'],
    ['2030-07-01T12:00:00.250', 'Europe/Paris', '2030-07-01T10:00:00.250Z'],
    ['2030-07-01T12:00:00Z', 'Europe/Paris', '2030-07-01T12:00Z'],
    // The clocks skip 02:30 on 31 March, and repeat it on 27 October.
    ['2030-03-31 02:30', 'Europe/Paris', '2030-03-31T01:30Z'],
    ['2030-03-31 03:30', 'Europe/Paris', '2030-03-31T01:30Z'],
    ['2030-10-27 01:30', 'Europe/Paris', '2030-10-26T23:30Z'],
    ['2030-10-27 02:30', 'Europe/Paris', '2030-10-27T01:30Z'],
  ])('expiresAt %s with --time-zone %s is %s', async (time, zone, instant) => {
    const { err } = await load(`key,value,expiresAt\na,1,${time}`, ['--time-zone', zone]);
    expect([err, ttls.get('a')]).toEqual(['', Date.parse(instant) - NOW]);
  });

  test('a ttl may be a whole number as a spreadsheet writes it', async () => {
    await load(
      'key;value;ttl\na;1;3.600000E+06\nb;1;8,64E+07\nc;1;5000.00\nd;1;1e3\ne;1;0.00E+00\nf;1;-1.0',
      ['--ttl-unit', 'ms'],
    );
    expect([...ttls.values()]).toStrictEqual([3_600_000, 86_400_000, 5_000, 1_000, undefined, undefined]);
  });

  test('--ignore-fields disables a field', async () => {
    const { err } = await load('{"key":"a","value":1,"ttl":300,"x":1}', ['--ignore-fields', 'ttl,x']);
    expect([err, [...ttls]]).toEqual(['', [['a', undefined]]]);
  });

  const found = (key: string, ttl?: number): KeyRecord =>
    Object.assign(new KeyRecord(key, Buffer.from(key), Buffer.from('v'), 1, 1), { ttl });

  async function expectDump(line: string): Promise<void> {
    const out = line.replace(
      '}',
      ',"dumpOf":{"prefixHex":"61","cluster":"c","requests":{"own":"0","all":"0"}}}',
    );
    expect(await runInProcess(['dump', 'a', '--read', 'follower'])).toMatchObject({ code: 0, out });
  }

  test('the time between dump and load counts against the TTL', async () => {
    scan.mockImplementation(
      () => Readable.from([found('a', 60_000), found('b', Number.POSITIVE_INFINITY)]) as never,
    );
    expiry.mockResolvedValue({ ttl: 60_000, at: undefined, version: 1 });
    const { out } = await runInProcess(['dump', 'a', '--read', 'follower']);
    vi.spyOn(Date, 'now').mockReturnValue(NOW + 10_000);
    await load(out);
    expect(Object.fromEntries(ttls)).toStrictEqual({ a: 50_000, b: undefined });
  });

  test.each([
    [
      'is unchanged',
      { ttl: 1, at: NOW + 7, version: 1 },
      '{"key":"a","value":"v","expiresAt":"2030-01-01T00:00:00.007Z"}\n',
    ],
    [
      'was replaced',
      { ttl: Number.POSITIVE_INFINITY, at: undefined, version: 2 },
      '{"key":"a","value":"new"}\n',
    ],
    ['has expired', undefined, ''],
  ])('dump ignores the TTL of an old page if the record %s', async (_, current, line) => {
    scan.mockImplementation(() => Readable.from([found('a', 60_000)]) as never);
    expiry.mockResolvedValue(current);
    get.mockResolvedValue(new KeyRecord('a', Buffer.from('a'), Buffer.from('new'), 2, 1));
    await expectDump(line);
  });

  test.each([
    ['a', '{"key":"a","value":"v","expiresAt":"2030-01-01T00:00:00.009Z"}\n'],
    ['ab', ''],
  ])('dump scans a key again if it keeps changing, and finds %s', async (key, line) => {
    scan.mockImplementation(
      ({ limit } = {}) => Readable.from([limit === 1 ? found(key, 9) : found('a', 60_000)]) as never,
    );
    expiry.mockResolvedValue({ ttl: 7, at: NOW + 7, version: 2 });
    get.mockResolvedValue(new KeyRecord('a', Buffer.from('a'), Buffer.from('new'), 3, 1));
    await expectDump(line);
  });
});
