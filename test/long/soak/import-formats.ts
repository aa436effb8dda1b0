import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { Context } from './context.ts';

const PREFIX = 'soak/imported/';
const BORDER = '+----+------+';

interface Row {
  readonly id: string;
  readonly name: string;
}

/** Each file stores every row as JSON under its `id`. */
const files: readonly { name: string; flags: readonly string[]; textOf: (rows: readonly Row[]) => string }[] =
  [
    {
      name: 'map.json',
      flags: ['--format', 'map'],
      textOf: (rows) => JSON.stringify(Object.fromEntries(rows.map((row) => [row.id, row]))),
    },
    {
      name: 'consul.json',
      flags: ['--format', 'consul'],
      textOf: (rows) =>
        JSON.stringify(
          rows.map((row) => ({ key: row.id, flags: 0, value: btoa(JSON.stringify(row)) })),
          undefined,
          '\t',
        ),
    },
    {
      name: 'rows.csv',
      flags: ['--key-field', 'id'],
      textOf: (rows) => ['id,name', ...rows.map(({ id, name }) => `${id},${name}`)].join('\r\n'),
    },
    {
      name: 'rows.md',
      flags: ['--key-field', 'id'],
      textOf: (rows) =>
        ['| id | name |', '|---|---|', ...rows.map(({ id, name }) => `| ${id} | ${name} |`)].join('\n'),
    },
    {
      name: 'values.tsv',
      flags: [],
      textOf: (rows) => ['key\tvalue', ...rows.map((row) => `${row.id}\t${JSON.stringify(row)}`)].join('\n'),
    },
    {
      name: 'mysql.txt',
      flags: ['--key-field', 'id'],
      textOf: (rows) =>
        [BORDER, '| id | name |', BORDER, ...rows.map(({ id, name }) => `| ${id} | ${name} |`), BORDER].join(
          '\n',
        ),
    },
    {
      name: 'copy.tsv',
      flags: ['--format', 'postgres-text', '--time-zone', 'Asia/Tokyo'],
      textOf: (rows) => {
        const cellOf = (row: Row): string => JSON.stringify(row, undefined, 1).replaceAll('\n', '\\n');
        const lines = rows.map(
          (row, at) => `${row.id}\t${cellOf(row)}\t${at % 2 ? '\\N' : '2200-01-01 09:00'}`,
        );
        return ['key\tvalue\texpires_at', ...lines, ''].join('\n');
      },
    },
    {
      name: 'outfile.csv',
      flags: ['--format', 'mysql-csv', '--columns', 'key,value'],
      textOf: (rows) => rows.map((row) => `"${row.id}",${JSON.stringify(JSON.stringify(row))}\n`).join(''),
    },
    {
      name: 'redis.json',
      flags: ['--format', 'redis'],
      textOf: (rows) =>
        JSON.stringify(
          Object.fromEntries(rows.map((row) => [row.id, { type: 'string', value: JSON.stringify(row) }])),
        ),
    },
    {
      name: 'dynamodb.json',
      flags: ['--format', 'dynamodb', '--key-field', 'id', '--permanent'],
      textOf: (rows) =>
        rows.map(({ id, name }) => JSON.stringify({ Item: { id: { S: id }, name: { S: name } } })).join('\n'),
    },
    {
      name: 'parts.jsonl',
      flags: ['--prefix', 'soak/', '--key-separator', '/'],
      textOf: (rows) =>
        rows
          .map((row, at) =>
            JSON.stringify({ key: ['imported', at], value: row, expiresAt: '0001-01-01T00:00:00Z' }),
          )
          .join('\n'),
    },
  ];

/** Runs the same file with a request ID twice. */
async function repeatTransaction({ deployment, db, random }: Context): Promise<void> {
  const key = `${PREFIX}counter/${random.below(1e9)}`;
  const request = { requestId: key, writes: [{ type: 'increment', key }] };
  writeFileSync(deployment.pathOf('txn.json'), JSON.stringify(request));
  await deployment.flotilla('txn', 'txn.json');
  await deployment.flotilla('txn', 'txn.json');
  assert.equal((await db.get(key))?.json(), 1);
  await db.delete(key);
}

/** Loads new values for the same keys from a file in each format, and reads them back. */
export async function importFormats(context: Context): Promise<void> {
  const { deployment, db, random, scale } = context;
  await repeatTransaction(context);
  for (const { name, flags, textOf } of files) {
    const rows = Array.from({ length: 200 * scale }, (_, at) => ({
      id: PREFIX + at,
      name: `name ${random.below(1_000_000)}`,
    }));
    writeFileSync(deployment.pathOf(name), textOf(rows));
    await deployment.flotilla('load', name, ...flags);
    const found = await db.getMany(rows.map(({ id }) => id));
    assert.deepEqual(
      found.map((record) => record?.json()),
      rows,
      name,
    );
  }
}
