import assert from 'node:assert/strict';
import type { KeyRecord } from '@flotilla/client';
import { DEFAULT_PRIORITY, INDEXES, PERMANENT, type Row, type Subject } from './application.ts';

/** Checks the raw keys of one instant. It shares no code with the client. */

export type StoredRow = Row & { readonly marks: string };

interface Definition {
  readonly indexes: readonly { readonly name: keyof typeof INDEXES; readonly state: string }[];
}

/** Covers the values of this test: lowercase text with digits, and integers from -9. */
function partOf(value: string | number | null): string {
  if (value === null) return '-#';
  if (typeof value === 'string') return `~${value}#`;
  return value < 0 ? `Z${9 + value}~#` : `${'abc'[String(value).length - 1]}${value}#`;
}

function entryOf(name: keyof typeof INDEXES, row: StoredRow): string {
  const { fields, unique } = INDEXES[name];
  const values = fields.map((field) => row[field]);
  const parts = unique && !values.includes(null) ? values : [...values, row.id];
  return `index/${name}/${parts.map(partOf).join('')} = ${partOf(row.id)}`;
}

function checkPartition(
  prefix: string,
  records: readonly KeyRecord[],
  catalog: Definition,
  note: (event: string) => void,
): StoredRow[] {
  const left = new Map(records.map((record) => [record.key.slice(prefix.length), record.text()]));
  const take = (start: string): [key: string, value: string][] =>
    [...left].filter(([key]) => key.startsWith(start) && left.delete(key));
  const { indexes }: Definition = JSON.parse(
    take('definition')[0]?.[1] ?? assert.fail(`${prefix} has no definition`),
  );
  const rows = take('record/').map(([key, text]): StoredRow => {
    const row = { priority: DEFAULT_PRIORITY, ...JSON.parse(text) };
    assert.equal(key, `record/${partOf(row.id)}`);
    return row;
  });
  for (const { name } of catalog.indexes.filter(({ state }) => state === 'ready'))
    assert.equal(indexes.find((index) => index.name === name)?.state, 'ready', `${prefix} lacks ${name}`);
  for (const { name, state } of indexes) {
    assert.ok(
      catalog.indexes.some((index) => index.name === name),
      `${prefix} has ${name}, which the catalog has dropped`,
    );
    note(`indexes audited while ${state}`);
    const entries = new Set(take(`index/${name}/`).map(([key, id]) => `${key} = ${id}`));
    const implied = new Set(rows.map((row) => entryOf(name, row)));
    if (state !== 'dropping')
      assert.deepEqual([...entries.difference(implied)], [], `${prefix} has orphaned entries`);
    if (state === 'ready') assert.deepEqual([...implied.difference(entries)], [], `${prefix} lacks entries`);
  }
  if (indexes.some(({ state }) => state !== 'ready') && take('position').length > 0)
    note('partitions audited between the steps of a build');
  take('migrations');
  assert.deepEqual([...left.keys()], [], `${prefix} has keys that belong to nothing`);
  return rows;
}

/** Returns the records of a collection, and the indexes that its catalog calls ready. */
export function checkStored(
  { name }: Subject,
  records: readonly KeyRecord[],
  note: (event: string) => void,
): { readonly rows: StoredRow[]; readonly ready: string[] } {
  const catalog = (
    records.find(({ key }) => key === `collection/catalog/${name}`) as KeyRecord
  ).json<Definition>();
  const ready = catalog.indexes.filter(({ state }) => state === 'ready').map((index) => index.name);
  assert.ok(ready.includes(PERMANENT), 'an index has disappeared without a drop');
  const pattern = new RegExp(`^collection/(?:all|\\{\\w+\\})/${name}/`);
  const partitions = Map.groupBy(records, ({ key }) => pattern.exec(key)?.[0]);
  const rows = [...partitions].flatMap(([prefix, keys]) =>
    prefix === undefined ? [] : checkPartition(prefix, keys, catalog, note),
  );
  return { rows, ready };
}
