// @module-tag release
import { join } from 'node:path';
import { openRaft, recoverRaft, restoreRaft } from '@flotilla/library';
import { afterEach, expect, test } from 'vitest';
import { filesOf } from '../../packages/storage/src/datadir/test-harness.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { LibraryCluster } from './cluster.ts';

const patient = { timeoutMs: 120_000 };
const sumOf = (state: unknown): number => (state as { sum: number }).sum;

/** The padding keeps all commands but the first in the journal, and takes two stored values. */
function adding(step: number) {
  return {
    initial: () => ({ sum: 0, padding: 'x'.repeat(1_500_000) }),
    apply: (state: { sum: number }): number => (state.sum += step),
  };
}

afterEach(removeDirectories);

test('a backup and a closed single node keep an object in memory, whatever the next code computes', async () => {
  const [dataDir, restored] = [temporaryDirectory(), temporaryDirectory()];
  const from = join(temporaryDirectory(), 'backup');
  const node = await openRaft({ dataDir, applyVersion: 2, ...adding(1) });
  for (let count = 0; count < 5; count++) await node.propose(null, patient);
  expect(await node.backup(from, patient)).toMatchObject({ appliedIndex: 5, applyVersion: 2 });
  await node.close();
  const changed = { applyVersion: 3, ...adding(100) };
  await recoverRaft({ dataDir: restored, from, ...changed });
  for (const each of [dataDir, restored]) {
    await using again = await openRaft({ dataDir: each, ...changed });
    expect(await again.propose(null, patient)).toBe(105);
  }
});

test('a closed single node refuses a new restore that loses data, and a backup warns of it', async () => {
  const same = (state: { sum: number; padding: string }) => state;
  const options = {
    dataDir: temporaryDirectory(),
    applyVersion: 1,
    ...adding(1),
    snapshot: same,
    restore: same,
  };
  const target = { dataDir: temporaryDirectory(), from: join(temporaryDirectory(), 'backup') };
  await using node = await openRaft(options);
  for (let count = 0; count < 5; count++) await node.propose(null, patient);
  await node.backup(target.from, patient);
  await node.close();
  const changed = { ...options, restore: options.initial };
  await expect(openRaft(changed)).rejects.toThrow('acceptReplayAt: 5');
  const { warnings } = await restoreRaft({ ...changed, ...target, dryRun: true });
  expect(warnings).toEqual([expect.stringContaining('restore changes the state')]);
  expect(await restoreRaft({ ...options, ...target })).toMatchObject({ warnings: [] });
  for (const { dataDir } of [options, target]) {
    await using again = await openRaft({ ...options, dataDir });
    expect(await again.read(sumOf, patient)).toBe(5);
  }
});

test('the backup of a node whose restore changes the state is accepted by the same and by corrected code', async () => {
  type State = { sum: number; padding: string };
  let restores = 0;
  const same = (state: State): State => state;
  const options = {
    ...adding(1),
    applyVersion: 1,
    snapshot: same,
    restore: (state: State) => ({ ...state, padding: `${restores++}` }),
  };
  const from = join(temporaryDirectory(), 'backup');
  await using node = await openRaft({ ...options, dataDir: temporaryDirectory() });
  for (let count = 0; count < 5; count++) await node.propose(null, patient);
  await node.backup(from, patient);
  for (const restore of [options.restore, same]) {
    const target = { ...options, restore, dataDir: temporaryDirectory() };
    const { warnings } = await restoreRaft({ ...target, from });
    expect(warnings.some((text) => text.includes('restore changes the state'))).toBe(restore !== same);
    await using restored = await openRaft(target);
    expect(await restored.read(sumOf, patient)).toBe(5);
  }
});

test('a closed single node opens although its snapshots differ for equal data', async () => {
  type State = { sum: number; padding: string };
  let snapshots = 0;
  const options = {
    dataDir: temporaryDirectory(),
    ...adding(1),
    snapshot: (state: State) => Buffer.from(JSON.stringify([state, snapshots++])),
    restore: (bytes: Buffer): State => JSON.parse(`${bytes}`)[0],
  };
  for (const sum of [2, 4]) {
    await using node = await openRaft(options);
    await node.propose(null, patient);
    expect(await node.propose(null, patient)).toBe(sum);
  }
});

test('a closed single node keeps warning if an unchanged restore has changed its data', async () => {
  type State = { sum: number; padding: string };
  let reset = {};
  const options = {
    dataDir: temporaryDirectory(),
    ...adding(1),
    applyVersion: 1,
    initial: (): State => ({ sum: 0, padding: 'x' }),
    snapshot: (state: State) => state,
    restore: (state: State): State => ({ ...state, ...reset }),
  };
  await using node = await openRaft(options);
  await node.propose(null, patient);
  await node.close();
  reset = { padding: '' };
  await using again = await openRaft(options);
  await again.propose(null, patient);
  expect(again.status().warnings).toEqual([expect.stringContaining('restore changed the data')]);
});

test('a backup does not call restore', async () => {
  let restores = 0;
  type State = { sum: number; padding: string };
  const restore = (state: State) => {
    restores++;
    return state;
  };
  const machine = { ...adding(1), applyVersion: 1, snapshot: (state: State) => state, restore };
  await using node = await openRaft({ ...machine, dataDir: temporaryDirectory() });
  await node.propose(null, patient);
  const before = restores;
  await node.backup(join(temporaryDirectory(), 'backup'), patient);
  expect(restores).toBe(before);
});

test('a closed single node keeps its journal if restore would drop the first value of a field', async () => {
  type State = { sum: number; padding: string; notes?: string[] };
  const options = {
    dataDir: temporaryDirectory(),
    applyVersion: 1,
    initial: (): State => adding(1).initial(),
    apply: (state: State, notes: string[] | null) => void Object.assign(state, notes && { notes }),
    snapshot: (state: State): State => state,
    restore: ({ sum, padding }: State): State => ({ sum, padding }),
  };
  await using node = await openRaft(options);
  for (const notes of [null, ['kept']]) await node.propose(notes, patient);
  await node.close();
  await using again = await openRaft(options);
  expect(await again.read(({ notes }) => notes, patient)).toEqual(['kept']);
});

test('a leader with changed code does not pass its object in memory on to a rebuilt node', async () => {
  const cluster = await LibraryCluster.start({ machine: adding(1) });
  const [correct, changed, rebuilt] = cluster.byRole();
  for (let count = 0; count < 5; count++) await cluster.finish(correct.node.propose(null));
  await cluster.run(15_000);
  changed.settings = { ...changed.settings, machine: { ...adding(100), acceptReplayAt: 5 } };
  await cluster.finish(changed.crash().start().node.transferLeadership(changed.id));
  expect((await cluster.failure(rebuilt.crash().wipe().start().node.closed)).message).toContain(
    'would change',
  );
  expect(await cluster.finish(changed.node.read(sumOf))).toBe(401);
  await cluster.finish(changed.node.transferLeadership(correct.id));
  await cluster.finish(rebuilt.wipe().start().node.ready({ timeoutMs: 50_000 }));
  expect(await cluster.finish(rebuilt.node.read(sumOf))).toBe(5);
});

test('a recovery refuses changed code and keeps the files, until the change is accepted', async () => {
  const port = await freePorts(2);
  const peers = { a: `127.0.0.1:${port}`, b: `127.0.0.1:${port + 1}` };
  const options = { id: 'a', peers, join: false, dataDir: temporaryDirectory(), ...adding(1) };
  await using a = await openRaft(options);
  await using b = await openRaft({ ...options, id: 'b', dataDir: temporaryDirectory() });
  for (let count = 0; count < 5; count++) await a.propose(null, patient);
  await Promise.all([a.close(), b.close()]);

  const changed = { ...options, ...adding(100) };
  await expect(openRaft(changed)).rejects.toThrow('acceptReplayAt: 5');
  const files = filesOf(options.dataDir);
  await expect(recoverRaft(changed)).rejects.toMatchObject({ code: 'FLOTILLA_USAGE', details: { index: 5 } });
  expect(filesOf(options.dataDir)).toEqual(files);
  await using former = await openRaft(options);
  expect(await former.read(sumOf, { ...patient, stale: true })).toBe(5);
  await former.close();

  await recoverRaft({ ...changed, acceptReplayAt: 5 });
  for (const acceptReplayAt of [5, undefined]) {
    await using node = await openRaft({ ...changed, acceptReplayAt });
    expect(await node.read(sumOf, patient)).toBe(401);
  }
});

test('a backup and a directory below oldestApplyVersion are refused', async () => {
  const options = { dataDir: temporaryDirectory(), applyVersion: 1, apply: (): void => {} };
  const target = { dataDir: temporaryDirectory(), from: join(temporaryDirectory(), 'backup') };
  await using node = await openRaft(options);
  await node.propose(null, patient);
  await node.backup(target.from, patient);
  await node.close();
  const later = { ...options, applyVersion: 2, oldestApplyVersion: 2 };
  await expect(recoverRaft(later)).rejects.toThrow('needs version 1');
  await expect(restoreRaft({ ...later, ...target })).rejects.toThrow('needs version 1');
  expect(await restoreRaft({ ...later, ...target, oldestApplyVersion: 1 })).toMatchObject({
    appliedIndex: 1,
    warnings: [],
  });
  for (const oldestApplyVersion of [0, 1.5, 3, '1' as never])
    await expect(openRaft({ ...later, oldestApplyVersion })).rejects.toThrow('from 1 to applyVersion');
  await expect(openRaft({ ...options, ...adding(1), acceptReplayAt: true as never })).rejects.toThrow(
    'a whole number',
  );
});
