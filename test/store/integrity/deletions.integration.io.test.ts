import { randomBytes } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { connect } from '@flotilla/client';
import { reachesLog } from '@flotilla/host';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { MetaEncoder, metaKey } from '../../../packages/host/src/replica/layout.ts';
import { initialMembership } from '../../../packages/host/src/replica/membership.ts';
import { loadConfig } from '../../../packages/server/src/config/load.ts';
import { prepareRecovery } from '../../../packages/server/src/recovery/recover.ts';
import { type RunningStore, startStore } from '../../../packages/server/src/start-store.ts';
import { filesOf, withDirectory } from '../../../packages/storage/src/datadir/test-harness.ts';
import {
  type TemporaryDirectory,
  temporaryDirectory,
} from '../../../packages/storage/src/lmdb/test-harness.ts';
import { breakFileBlocks, repairDisk } from '../../../packages/storage/src/testing/bad-blocks.ts';
import { BLOCK_BYTES } from '../../../packages/storage/src/wal/frame.ts';
import { commit, entriesOf, replicaOf } from '../../../packages/storage/src/wal/test-harness.ts';

let temporary: TemporaryDirectory;
let path: string;
beforeEach(() => {
  temporary = temporaryDirectory();
  path = join(temporary.path, 's1');
});
afterEach(() => {
  repairDisk();
  temporary.remove();
});

function start(): Promise<RunningStore> {
  const flags = { id: 's1', data: path, listen: '127.0.0.1:0', bootstrap: 's1', shards: '1' };
  const { config } = loadConfig({ flags, environment: {}, file: undefined });
  return startStore(config, { log: { log: () => {} }, onFatal: (reason) => expect.unreachable(reason) });
}

test.each([
  ['are deleted if the log still has their entries', 1],
  ['are kept if the log has dropped their entries', 2],
])('tables that are newer than the catalog %s', async (_, compactTo) => {
  const group = { gid: 1, incarnation: 1 };
  const catalog = join(path, 'state/tables/data.mdb');
  const tables = (): string[] => Object.keys(filesOf(path)).filter((name) => name.endsWith('.table'));
  const applyTo = (index: number): Promise<unknown> =>
    withDirectory(path, ({ stateStore }) => {
      stateStore.put(metaKey(group, 1), new MetaEncoder().encode(index, 1, initialMembership([])));
      // A larger first table is not merged with the second.
      if (index === 1) stateStore.put(Uint8Array.of(9), new Uint8Array(100_000));
      return new Promise((resolve) => stateStore.commit(resolve, 'soon'));
    });
  await withDirectory(path, async (directory) => {
    await directory.establish('c');
    await commit(directory.logStore, {
      group,
      replica: replicaOf(group),
      entries: entriesOf(1, 2),
      compactTo,
    });
  });
  await applyTo(1);
  const older = readFileSync(catalog);
  await applyTo(2);
  writeFileSync(catalog, older);
  expect(tables()).toHaveLength(2);
  if (compactTo === 1) await withDirectory(path, () => {}, { reachesLog });
  else await expect(start()).rejects.toThrow('the state of group 1.1 is older than its log');
  expect(tables()).toHaveLength(compactTo);
});

test('a recovery gives up no replica because of a read error, a missing mount or a clone', async () => {
  const value = randomBytes(8 * BLOCK_BYTES);
  const store = await start();
  await expect.poll(() => store.node.readiness().reasons, { timeout: 30_000 }).toEqual([]);
  const db = await connect({ endpoints: [store.address], timeoutMs: 30_000 });
  await db.admin.join({ 1: ['s1'] });
  await db.put('key', value);
  // A check flushes the state.
  await db.admin.verify();
  await db.close();
  await store.stop();
  for (const folder of ['wal', 'state/tables']) {
    const files = readdirSync(join(path, folder)).map((name) => join(path, folder, name));
    const file = must(
      files.find((each) => readFileSync(each).indexOf(value) >= 0),
      `the value in ${folder}`,
    );
    breakFileBlocks(file, Math.floor(readFileSync(file).indexOf(value) / BLOCK_BYTES) + 2);
    await expect(prepareRecovery([path], undefined)).rejects.toThrow('a recovery would delete it');
    repairDisk();
  }
  const other = join(temporary.path, 'other');
  await expect(prepareRecovery([path, other], undefined)).rejects.toMatchObject({ problem: 'no-store' });
  cpSync(path, other, { recursive: true });
  await expect(prepareRecovery([path, other], undefined)).rejects.toThrow('named twice');
  expect((await prepareRecovery([path], undefined)).plan.isNeeded).toBe(false);
});
