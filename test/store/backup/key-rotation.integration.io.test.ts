import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { encryptedBackupStore, needsOldKey, openRestorePoint } from '@flotilla/client';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { Output } from '../../../packages/cli/src/framework/output.ts';
import { withKeyFile } from '../../../packages/cli/src/recovery/destination/keyed-destination.ts';
import { temporaryFile } from '../../../packages/cli/src/recovery/source/temporary-file.ts';
import { ArchiverRig, EVERY_MS, runInSteps } from '../../support/store/archiver-rig.ts';
import { memoryDestination } from '../../support/store/choose-source.ts';

vi.setConfig({ testTimeout: 60_000 });
afterEach(() => vi.restoreAllMocks());

const [OLD, NEW] = ['1'.repeat(64), '2'.repeat(64)];

/** `beforeShard` runs before each shard of a backup is stored. */
async function setUp(beforeShard: () => Promise<void> = async () => {}) {
  const rig = new ArchiverRig({ stores: 1 });
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-rotation-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'key');
  writeFileSync(path, OLD);
  const plain = memoryDestination(rig.files);
  const write: typeof plain.write = async (name, data) => {
    if (name.endsWith('.records')) await beforeShard();
    await plain.write(name, data);
  };
  const stderr = new PassThrough({ encoding: 'utf8' });
  const to = await withKeyFile(
    { ...plain, write },
    path,
    new Output({ json: false, stdout: stderr, stderr }),
  );
  const openWith = (key: string, id: string): Promise<unknown> =>
    openRestorePoint(encryptedBackupStore(rig.store, [Buffer.from(key, 'hex')]), id, { temporaryFile });
  /** Virtual time stands still while the key file is read. */
  const run = (program: () => Promise<void>): Promise<void> =>
    runInSteps(program, (ms) => {
      if (!process.getActiveResourcesInfo().some((kind) => /^(FSReq|CloseReq)/.test(kind)))
        rig.cluster.world.time.advance(ms);
    });
  const pointAfter = async (key: string): Promise<string> => {
    await rig.db.put(key, '1');
    return rig.next('point');
  };
  const created = (): number => rig.events.filter(({ event }) => event === 'created').length;
  return { rig, run, path, to, stderr, openWith, pointAfter, created };
}

test('an idle archiver takes one full backup with a new key, even if the old key is gone', async () => {
  const { rig, run, path, to, openWith, pointAfter, created } = await setUp();
  let id = '';
  await run(async () => {
    rig.follow({ to });
    await rig.next('created');
    writeFileSync(path, NEW);
    await rig.next('created');
    await rig.sleep(5 * EVERY_MS);
    id = await pointAfter('a');
  });
  expect(created()).toBe(2);
  await openWith(NEW, id);
});

test('a backup during which the key changes is replaced, also if the change is undone', async () => {
  let changed: Promise<void> | undefined;
  const changeAndUndo = async (): Promise<void> => {
    writeFileSync(path, NEW);
    // The first call may share a read that began earlier.
    for (const _ of [1, 2]) await to.keyChanges?.();
    writeFileSync(path, OLD);
  };
  const scene = await setUp(() => (changed ??= changeAndUndo()));
  const { rig, run, openWith, pointAfter } = scene;
  const [path, to]: [string, typeof scene.to] = [scene.path, scene.to];
  let id = '';
  await run(async () => {
    rig.follow({ to });
    await rig.next('created');
    await rig.next('created');
    id = await pointAfter('a');
  });
  await openWith(OLD, id);
});

test('a backup that began with the old key is no base for later ones', async () => {
  const scene = await setUp(async () => writeFileSync(path, `${NEW}\n${OLD}`));
  const path: string = scene.path;
  const { rig, run, to } = scene;
  await run(async () => {
    expect(await needsOldKey(to, (await rig.db.admin.backup({ to })).id)).toBe(true);
    expect(await needsOldKey(to, (await rig.db.admin.backup({ to })).id)).toBe(false);
  });
});

test.each([
  ['absent', undefined],
  ['empty', ''],
  ['half-written', NEW.slice(0, 40)],
])('while the key file is %s, an archiver warns once and keeps its key', async (_, contents) => {
  const { rig, run, path, to, stderr, openWith, pointAfter, created } = await setUp();
  const ids: string[] = [];
  await run(async () => {
    rig.follow({ to });
    await rig.next('created');
    if (contents === undefined) rmSync(path);
    else writeFileSync(path, contents);
    await pointAfter('a');
    ids.push(await pointAfter('b'));
    expect(created()).toBe(1);
    writeFileSync(path, `${NEW}\n${OLD}`);
    await rig.next('created');
    ids.push(await pointAfter('c'));
  });
  expect(String(stderr.read())).toMatch(/^warning: --encryption-key: .* stay in use .*\n$/);
  await openWith(OLD, ids[0] as string);
  await openWith(NEW, ids[1] as string);
});
