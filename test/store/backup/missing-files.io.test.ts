import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { periodsOf, planPrune, readModel } from '@flotilla/client/internal/timelines';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { withKeyFile } from '../../../packages/cli/src/recovery/destination/keyed-destination.ts';
import { chooseFirstPoint } from '../../../packages/cli/src/recovery/standby/first-point.ts';
import { ArchiverRig } from '../../support/store/archiver-rig.ts';
import { choose, memoryDestination, prune } from '../../support/store/choose-source.ts';

afterEach(() => vi.restoreAllMocks());

function keyFileWith(key: Uint8Array): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-missing-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'key'), Buffer.from(key).toString('hex'));
  return join(directory, 'key');
}

test.each([
  ['missing', 'plain'],
  ['short', 'plain'],
  ['short', 'encrypted'],
])('a backup with a %s file in a %s copy is neither chosen, counted nor pruned', async (fault, kind) => {
  const rig = new ArchiverRig({ stores: 1 });
  const key = kind === 'encrypted' ? new Uint8Array(32) : undefined;
  const to = memoryDestination(rig.files, key && [key]);
  const ids: string[] = [];
  await rig.run(async () => {
    for (const isIncremental of [false, false, true]) {
      await rig.db.put('a', `${ids.length}`);
      ids.push((await rig.db.admin.backup({ to, base: isIncremental ? ids.at(-1) : undefined })).id);
    }
  });
  const copy = await withKeyFile(memoryDestination(rig.files), key && keyFileWith(key));
  const states = async (): Promise<string[]> => (await readModel(copy)).backups.map(({ state }) => state);
  const [name, whole] = must(
    [...rig.files].find(([each, { length }]) => each.startsWith(`${ids[1]}/shard-`) && length > 0),
    'a data file',
  );
  if (fault === 'missing') rig.files.delete(name);
  else rig.files.set(name, whole.subarray(0, -1));

  expect(await states()).toEqual(['complete', 'broken', 'broken']);
  await expect(choose(copy, {})).rejects.toThrow(new RegExp(`${name}.* --id ${ids[0]}$`));
  await expect(prune(copy)).rejects.toThrow(
    `nothing was pruned, because backup ${ids[2]} cannot be restored`,
  );

  rig.files.set(name, whole);
  expect(await states()).toEqual(['complete', 'complete', 'complete']);
  expect(await prune(copy)).toEqual([ids[0]]);
});

test('the points of such a backup are not recoverable, and a new standby waits for its files', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  let id = '';
  await rig.run(async () => {
    const archiver = rig.follow();
    id = await rig.next('created');
    await rig.pointAfter({ a: '1' });
    await archiver.stop();
  });
  rig.files.delete(`${id}/shard-0001.records`);
  const copy = memoryDestination(rig.files);
  const files = vi.spyOn(copy, 'files');
  const model = await readModel(copy);
  expect(files.mock.calls.filter(([directory]) => directory === id)).toHaveLength(1);
  expect(model.timelines.map(({ chains }) => periodsOf(chains))).toEqual([[]]);
  expect(chooseFirstPoint(model, undefined)).toEqual({
    id: undefined,
    notes: [expect.stringMatching(/^waiting for the files .*shard-0001.records is corrupt: it is missing/)],
  });
});

test('such a backup does not count as kept, and is pruned only when it would be with all its files', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const copy = memoryDestination(rig.files);
  const ids: string[] = [];
  await rig.run(async () => {
    for (const value of ['1', '2', '3']) {
      await rig.db.put('a', value);
      ids.push((await rig.db.admin.backup({ to: copy })).id);
    }
  });
  rig.files.delete(`${ids[1]}/shard-0001.records`);
  expect(planPrune(await readModel(copy), { keep: 2, now: Date.now() }).removed).toEqual([]);
  expect(await prune(copy, 3_600_000)).toEqual([]);
  expect(await prune(copy)).toEqual(ids.slice(0, 2));
});
