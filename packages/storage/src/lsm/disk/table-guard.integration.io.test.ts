// @module-tag release
import {
  chmodSync,
  copyFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type DataDirectory, openDataDirectory } from '../../datadir/data-directory.ts';
import { realTimers, type TemporaryDirectory, temporaryDirectory } from '../../lmdb/test-harness.ts';
import { bytes, tinyTuning } from '../test-harness.ts';
import { TABLES_PER_CHECK } from './table-guard.ts';

let temporary: TemporaryDirectory;
let directory: DataDirectory;

async function open(): Promise<void> {
  const options = { timers: realTimers, stateTuning: tinyTuning };
  directory = await openDataDirectory(temporary.path, { storeId: 's1' }, options);
}

beforeEach(async () => {
  temporary = temporaryDirectory();
  await open();
  await directory.establish('c');
});
afterEach(async () => {
  await directory.close();
  temporary.remove();
});

/** Each record fills a table. */
function write(records: number): Promise<unknown> {
  const { stateStore } = directory;
  for (let at = 0; at < records; at++) stateStore.put(bytes(`k${at}`), new Uint8Array(tinyTuning.tableBytes));
  return new Promise((resolve) => stateStore.commit(resolve, 'soon'));
}

function tables(): [string, string, ...string[]] {
  const path = join(temporary.path, 'state', 'tables');
  const names = readdirSync(path).filter((name) => name.endsWith('.table'));
  return names.sort().map((name) => join(path, name)) as [string, string];
}

describe.each<[string, (file: string, other: string) => void]>([
  ['was deleted', (file) => rmSync(file)],
  ['was deleted or moved', (file) => renameSync(file, `${file}.old`)],
  ['was truncated', (file) => truncateSync(file, statSync(file).size - 1)],
  [
    'was replaced',
    (file, other) => {
      copyFileSync(other, `${file}.new`);
      renameSync(`${file}.new`, file);
    },
  ],
  ['was replaced or overwritten', (file, other) => writeFileSync(file, readFileSync(other), { flag: 'r+' })],
])('a table that %s', (change, inject) => {
  test.each(['new', 'checked', 'from an earlier start'])('is a fault if it is %s', async (age) => {
    await write(3);
    if (age === 'checked') expect(directory.health.fileFault()).toBeUndefined();
    if (age === 'from an earlier start') await directory.close().then(open);
    const [file, other] = tables();
    inject(file, other);
    for (const _ of [1, 2])
      expect(directory.health.fileFault()).toContain(`tables/${basename(file)} ${change}`);
  });

  test('before the start is no fault, and fails only its reads', async () => {
    await write(3);
    await directory.close();
    const [file, other] = tables();
    inject(file, other);
    await open();
    expect([directory.health.fileFault(), directory.health.checkError()]).toEqual([undefined, undefined]);
    expect(() => directory.stateStore.get(bytes('k0'))).toThrow('is corrupt');
    expect(directory.stateStore.get(bytes('k1'))).toBeDefined();
  });
});

test('an identical copy, other permissions and an error of the check are no fault', async () => {
  await write(3);
  const { health } = directory;
  const [file, other] = tables();
  expect(health.fileFault()).toBeUndefined();
  chmodSync(other, 0o400);
  copyFileSync(file, `${file}.copy`);
  rmSync(file);
  symlinkSync(file, file);
  expect([health.fileFault(), health.checkError()]).toMatchObject([undefined, { code: 'ELOOP' }]);
  renameSync(`${file}.copy`, file);
  expect([health.fileFault(), health.checkError()]).toEqual([undefined, undefined]);
});

test('tables that merges and releases remove are no fault', async () => {
  const { health, stateStore } = directory;
  const results = new Set<unknown>();
  const check = (): void => void results.add(health.fileFault() ?? health.checkError());
  const timer = setInterval(check, 0);
  for (let round = 0; round < 6; round++) await write(3);
  stateStore.release(bytes('k'), bytes('l'));
  await expect.poll(tables, { timeout: 60_000 }).toEqual([]);
  clearInterval(timer);
  check();
  expect([...results]).toEqual([undefined]);
});

test('a check covers a bounded number of known tables, and the next one continues', async () => {
  await write(TABLES_PER_CHECK + 1);
  await directory.close().then(open);
  const last = tables().at(-1) as string;
  rmSync(last);
  expect(directory.health.fileFault()).toBeUndefined();
  expect(directory.health.fileFault()).toContain(basename(last));
});
