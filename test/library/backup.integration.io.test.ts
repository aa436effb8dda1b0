import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { openRaft, type Progress, recoverRaft, type State } from '@flotilla/library';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';

const patient = { timeoutMs: 120_000 };
const machine = {
  applyVersion: 2,
  /** Changes the first and the last key, which a backup reads at different times. */
  apply(state: State, bytes: number, { index }: { index: number }): number {
    state.put('a', index);
    state.put(`k${index}`, new Uint8Array(bytes).fill(index));
    state.put('z', index);
    return index;
  },
};

afterEach(removeDirectories);

const newPath = (): string => join(temporaryDirectory(), 'new');

async function nodeWith(...sizes: readonly number[]) {
  const dataDir = newPath();
  const node = await openRaft({ ...machine, dataDir });
  onTestFinished(() => node.close());
  await vi.waitUntil(() => node.status().applyVersion === 2, patient.timeoutMs);
  await Promise.all(sizes.map((bytes) => node.propose(bytes, patient)));
  return { node, dataDir };
}

async function backupOf(...sizes: readonly number[]): Promise<string> {
  const [{ node }, file] = [await nodeWith(...sizes), newPath()];
  await node.backup(file, patient);
  await node.close();
  return file;
}

async function restoredKeys(from: string, dataDir = newPath()): Promise<string[]> {
  await recoverRaft({ ...machine, dataDir, from });
  await using node = await openRaft({ ...machine, dataDir });
  return await node.read((state) => state.scan().map(([key]) => key), patient);
}

test('a backup during proposals holds the state after one command, and restores under another ID', async () => {
  const { node } = await nodeWith(...Array(36).fill(1_048_000));
  const from = newPath();
  const proposals: Promise<number>[] = [];
  const summary = await node.backup(from, {
    ...patient,
    onProgress: () => proposals.push(node.propose(1, patient)),
  });
  expect((await Promise.all(proposals)).length).toBeGreaterThanOrEqual(36);
  const { clusterId } = node.status();
  expect(summary).toMatchObject({ clusterId, appliedIndex: 36, applyVersion: 2, bytes: statSync(from).size });
  await node.close();

  const options = { ...machine, id: 'x', dataDir: newPath() };
  expect(await recoverRaft({ ...options, from, dryRun: true })).toEqual({ ...summary, warnings: [] });
  expect(existsSync(options.dataDir)).toBe(false);

  // This attempt ends after it has committed a part, of which the next one must keep nothing.
  const onProgress = ({ phase, bytes }: Progress): void => {
    if (phase === 'copying' && bytes > 35 * 1_048_000) throw new Error('interrupted');
  };
  const abandoned = { ...machine, dataDir: newPath() };
  await expect(recoverRaft({ ...abandoned, from, onProgress })).rejects.toThrow('interrupted');
  for (const use of [() => openRaft(abandoned), () => recoverRaft(abandoned)])
    await expect(use()).rejects.toThrow('Call restoreRaft again');
  expect(await restoredKeys(await backupOf(1), abandoned.dataDir)).toEqual(['a', 'k1', 'z']);

  const { newClusterId } = await recoverRaft({ ...options, from });
  await using restored = await openRaft(options);
  const values = await restored.read((state) => state.scan().map(([, value]) => value), patient);
  expect([values.length, values[0], values.at(-1)]).toEqual([38, 36, 36]);
  expect(Buffer.alloc(1_048_000, 9).equals(values.at(-2) as Uint8Array)).toBe(true);
  expect(await restored.propose(1, patient)).toBe(37);
  expect(restored.status()).toMatchObject({ clusterId: newClusterId, members: [{ id: 'x' }] });
  expect(newClusterId).not.toContain(clusterId);
});

test('the backup of a cluster without commands restores on a new volume', async () => {
  const dataDir = temporaryDirectory();
  mkdirSync(join(dataDir, 'lost+found'));
  expect(await restoredKeys(await backupOf(), dataDir)).toEqual([]);
});

test('a backup that fails leaves no file, and none replaces another', async () => {
  const { node } = await nodeWith(300_000, 300_000);
  const [file, older] = [newPath(), newPath()];
  const controller = new AbortController();
  const aborting = { ...patient, signal: controller.signal, onProgress: () => controller.abort() };
  await expect(node.backup(file, aborting)).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
  // More failures than the storage has snapshots.
  for (let round = 0; round < 3; round++)
    await expect(node.backup(file, { ...patient, onProgress: () => expect.fail('stop') })).rejects.toThrow(
      'stop',
    );

  const racing = node.backup(older, { ...patient, onProgress: () => writeFileSync(older, 'older') });
  await expect(node.backup(file)).rejects.toMatchObject({ code: 'FLOTILLA_OVERLOADED' });
  await expect(racing).rejects.toThrow('already exists');
  await expect(node.backup(older)).rejects.toThrow('already exists');
  await expect(node.backup(join(older, 'below'), patient)).rejects.toMatchObject({ code: 'FLOTILLA_FILE' });
  await expect(node.backup('')).rejects.toMatchObject({ code: 'FLOTILLA_USAGE' });
  expect(readFileSync(older, 'utf8')).toBe('older');

  await node.close();
  await expect(node.backup(file)).rejects.toMatchObject({ code: 'FLOTILLA_CLOSED' });
  expect(readdirSync(dirname(file))).toEqual([]);
});

test('close leaves either a complete backup or no file', async () => {
  const { node } = await nodeWith(...Array(20).fill(1_000_000));
  const file = newPath();
  const backup = node.backup(file, patient).then(
    () => 'complete',
    (error) => error.code,
  );
  await node.close();
  const files = readdirSync(dirname(file));
  expect([['complete', 'new'], ['FLOTILLA_CLOSED']]).toContainEqual([await backup, ...files]);
});

test('every truncation and every changed byte is refused before the directory is created', async () => {
  const whole = readFileSync(await backupOf(1));
  const options = { ...machine, dataDir: newPath(), from: newPath() };
  const refuses = async (bytes: Uint8Array, reason: RegExp): Promise<void> => {
    writeFileSync(options.from, bytes);
    await expect(recoverRaft(options)).rejects.toThrow(reason);
  };
  await expect(recoverRaft(options)).rejects.toThrow('no such file');
  const formatAt = whole.indexOf('\n') + 1;
  for (const [at, byte] of whole.entries()) {
    await refuses(whole.subarray(0, at), at < formatAt ? /is not a backup/ : /is truncated/);
    const reason = at === formatAt ? /unknown format 3/ : /is (corrupt|truncated)/;
    await refuses(whole.with(at, byte ^ 2), at < formatAt ? /is not a backup/ : reason);
  }
  await refuses(Buffer.concat([whole, whole]), /followed by other data/);
  expect(existsSync(options.dataDir)).toBe(false);
});

test('a restore refuses other code and a directory that is not empty', async () => {
  const options = { ...machine, dataDir: newPath(), from: await backupOf(1) };
  await expect(recoverRaft({ ...options, applyVersion: 1 })).rejects.toThrow('applyVersion');
  await expect(recoverRaft({ ...options, initial: () => ({}), apply() {} })).rejects.toThrow(
    'another kind of state',
  );
  expect(existsSync(options.dataDir)).toBe(false);

  const { node, dataDir: used } = await nodeWith(1);
  for (const dataDir of [used, dirname(options.from)]) {
    await expect(recoverRaft({ ...options, dataDir })).rejects.toThrow('is not empty');
    const { warnings } = await recoverRaft({ ...options, dataDir, dryRun: true });
    expect(warnings).toEqual([expect.stringContaining('is not empty')]);
  }
  expect(await node.propose(1, patient)).toBe(2);
  await node.close();
});

test('verifying a state in memory runs restore on all of it', async () => {
  const memory = {
    applyVersion: 1,
    initial: (): string[] => [],
    apply: (state: string[], count: number) => state.push(...Array(count).fill('x'.repeat(1_000))),
    snapshot: (state: string[]) => state,
    restore: (state: string[]) => state,
  };
  await using node = await openRaft({ ...memory, dataDir: newPath() });
  await node.propose(3_000, patient);
  const from = newPath();
  await node.backup(from, patient);
  const restore = (state: string[]): string[] => expect.fail(`${state.length} items`);
  await expect(recoverRaft({ ...memory, restore, dataDir: newPath(), from, dryRun: true })).rejects.toThrow(
    '3000 items',
  );
});

test('a backup or a directory of an older applyVersion has a warning', async () => {
  const [{ node, dataDir }, from] = [await nodeWith(1), newPath()];
  await node.backup(from, patient);
  await node.close();
  for (const source of [{ dataDir }, { dataDir: newPath(), from }]) {
    const { warnings } = await recoverRaft({ ...machine, ...source, applyVersion: 3, dryRun: true });
    expect(warnings).toContainEqual(expect.stringContaining('still implements version 2'));
  }
});
