import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Prng } from '@flotilla/base';
import { stateStoreContract } from '@flotilla/ports/contract';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openDataDirectory } from '../../datadir/data-directory.ts';
import { DataDirectoryError } from '../../datadir/errors.ts';
import { openState, pause, realTimers, temporaryDirectory } from '../../lmdb/test-harness.ts';
import { bytes, recordsOf, tinySizes } from '../test-harness.ts';

stateStoreContract('sorted tables in a directory', async () => {
  const directory = temporaryDirectory();
  const open = () => openState(directory.path, { sizes: { ...tinySizes, memtableBytes: 1 << 20 } });
  let store = await open();
  return {
    get store() {
      return store;
    },
    advance: () => pause(),
    reopen: async () => {
      await store.close();
      store = await open();
    },
    close: async () => {
      await store.close();
      directory.remove();
    },
  };
});

/** `path` is the folder of the tables. */
const open = (path: string) =>
  openDataDirectory(join(path, '../..'), { storeId: 's1' }, { timers: realTimers });

const records = Array.from({ length: 300 }, (_, at): [string, string] => [`k${1_000 + at}`, `value ${at}`]);

async function filledDirectory(): Promise<string> {
  const directory = temporaryDirectory();
  onTestFinished(() => directory.remove());
  const path = join(directory.path, 'state', 'tables');
  const data = await open(path);
  await data.establish('c');
  for (const [at, [key, value]] of records.entries()) {
    data.stateStore.put(bytes(key), bytes(value));
    if (at % 100 === 99) await new Promise((resolve) => data.stateStore.commit(resolve, 'soon'));
  }
  await data.close();
  return path;
}

test('a start removes the tables that the catalog does not name, and no other file', async () => {
  const path = await filledDirectory();
  const names = [...readdirSync(path), 'notes.txt'].sort();
  for (const name of ['0000009999.table', 'notes.txt']) writeFileSync(join(path, name), 'x');
  await (await open(path)).close();
  expect(readdirSync(path).sort()).toEqual(names);
});

test('a lost or emptied catalog is an error, and the tables stay', async () => {
  const path = await filledDirectory();
  const tables = () => readdirSync(path).filter((name) => name.endsWith('.table'));
  const before = tables();
  writeFileSync(join(path, 'data.mdb'), '');
  await expect(open(path)).rejects.toThrow('is truncated');
  rmSync(join(path, 'data.mdb'));
  await expect(open(path)).rejects.toThrow('its file was lost');
  expect(tables()).toEqual(before);
});

test('a system error in the check of the catalog fails the commit, and not the process', async () => {
  const data = await open(await filledDirectory());
  const cause = Object.assign(new Error('ENOMEM: not enough memory, fstat'), { code: 'ENOMEM' });
  vi.spyOn(data.stateStore.environment.pages(), 'pageCount').mockImplementation(() => {
    throw cause;
  });
  data.stateStore.put(bytes('k'), bytes('v'));
  expect(await new Promise((resolve) => data.stateStore.commit(resolve, 'soon'))).toMatchObject({ cause });
  await data.close();
});

test('a flipped bit in the catalog file is reported or has no effect', async () => {
  const path = await filledDirectory();
  const file = join(path, 'data.mdb');
  const whole = readFileSync(file);
  const used = [...whole.subarray(0, 1 << 18).entries()].filter(([, byte]) => byte !== 0).map(([at]) => at);
  const random = new Prng(1);
  let reported = 0;
  for (let flip = 0; flip < 40; flip++) {
    const changed = Buffer.from(whole.subarray(0, 1 << 18));
    const at = used[random.below(used.length)] as number;
    changed.writeUInt8(changed.readUInt8(at) ^ (1 << random.below(8)), at);
    writeFileSync(file, changed);
    const state = await open(path).catch((error) => error);
    if (state instanceof DataDirectoryError) reported++;
    else {
      expect(state, `byte ${at}`).toHaveProperty('stateStore');
      expect(recordsOf(state.stateStore), `byte ${at}`).toEqual(records);
      await state.close();
    }
  }
  expect(reported).toBeGreaterThan(10);
});
