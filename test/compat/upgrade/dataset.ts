import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Db } from '@flotilla/client';
import { workingTree } from '../../support/process/checkout.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';

const GENERATED_RECORDS = 20_000;
const PREFIX = 'package/';
const READ_BATCH = 500;

export interface Dataset {
  /** Input for `flotilla load`. */
  readonly file: string;
  readonly records: ReadonlyMap<string, unknown>;
}

/** Without a count, the Debian package index if it is present beside the repository. Otherwise generated records. */
export function openDataset(count?: number): Dataset {
  const index = join(workingTree.root, '..', 'shared', 'data', 'debian-packages.jsonl');
  const file = count === undefined && existsSync(index) ? index : generate(count ?? GENERATED_RECORDS);
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  return {
    file,
    records: new Map(lines.map((line) => JSON.parse(line)).map(({ key, value }) => [key, value])),
  };
}

/** Checks that point reads and a scan both return exactly the dataset. */
export async function verifyDataset(db: Db, { records }: Dataset): Promise<void> {
  const keys = [...records.keys()].sort();
  for (let first = 0; first < keys.length; first += READ_BATCH) {
    const batch = keys.slice(first, first + READ_BATCH);
    const found = (await db.getMany(batch)).map(
      (record) => record && [record.key, JSON.parse(record.text())],
    );
    assert.deepEqual(
      found,
      batch.map((key) => [key, records.get(key)]),
    );
  }
  const scanned: string[] = [];
  for await (const record of db.scan({ prefix: PREFIX })) {
    assert.deepEqual(JSON.parse(record.text()), records.get(record.key), `scanned value of ${record.key}`);
    scanned.push(record.key);
  }
  assert.deepEqual(scanned.sort(), keys);
}

function generate(count: number): string {
  console.log(`using ${count} generated records`);
  const file = join(temporaryDirectory(), 'generated.jsonl');
  const lines = Array.from({ length: count }, (_, index) =>
    JSON.stringify({ key: PREFIX + index, value: { index, summary: `record ${index} `.repeat(index % 38) } }),
  );
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}
