import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptionError, Prng } from '@flotilla/base';
import { stateStoreContract } from '@flotilla/ports/contract';
import { expect, onTestFinished, test } from 'vitest';
import { pause, realTimers, temporaryDirectory } from '../../lmdb/test-harness.ts';
import { bytes, recordsOf, tinySizes, tinyTuning } from '../test-harness.ts';
import { defaultLsmTuning } from '../tuning.ts';
import { createDirectoryState, openDirectoryState } from './directory-state.ts';

const open = (path: string, tuning = defaultLsmTuning) =>
  openDirectoryState(path, {
    timers: realTimers,
    random: new Prng(1),
    log: { log: () => {} },
    tuning,
    sizes: { ...tinySizes, memtableBytes: 1 << 20 },
    paceMs: 0,
  });

stateStoreContract('sorted tables in a directory', async () => {
  const directory = temporaryDirectory();
  const path = join(directory.path, 'state');
  await createDirectoryState(path, realTimers);
  let state = await open(path);
  return {
    get store() {
      return state.store;
    },
    advance: () => pause(),
    reopen: async () => {
      await state.close();
      state = await open(path);
    },
    close: async () => {
      await state.close();
      directory.remove();
    },
  };
});

const records = Array.from({ length: 300 }, (_, at): [string, string] => [`k${1_000 + at}`, `value ${at}`]);

async function filledDirectory(): Promise<string> {
  const directory = temporaryDirectory();
  onTestFinished(() => directory.remove());
  const path = join(directory.path, 'state');
  await createDirectoryState(path, realTimers);
  const { store, close } = await open(path, tinyTuning);
  for (const [key, value] of records) store.put(bytes(key), bytes(value));
  await new Promise((resolve) => store.commit(resolve, 'soon'));
  await close();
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
  await expect(open(path)).rejects.toThrow('the catalog of the state is corrupt');
  rmSync(join(path, 'data.mdb'));
  await expect(open(path)).rejects.toThrow('ENOENT');
  expect(tables()).toEqual(before);
});

test('a flipped bit in the catalog file is reported or has no effect', async () => {
  const path = await filledDirectory();
  const file = join(path, 'data.mdb');
  const whole = readFileSync(file);
  const used = [...whole.subarray(0, 1 << 16).entries()].filter(([, byte]) => byte !== 0).map(([at]) => at);
  const random = new Prng(1);
  let reported = 0;
  for (let flip = 0; flip < 40; flip++) {
    const changed = Buffer.from(whole.subarray(0, 1 << 16));
    const at = used[random.below(used.length)] as number;
    changed.writeUInt8(changed.readUInt8(at) ^ (1 << random.below(8)), at);
    writeFileSync(file, changed);
    const state = await open(path).catch((error) => error);
    if (state instanceof CorruptionError) reported++;
    else {
      expect(state, `byte ${at}`).toHaveProperty('store');
      expect(recordsOf(state.store), `byte ${at}`).toEqual(records);
      await state.close();
    }
  }
  expect(reported).toBeGreaterThan(10);
});
