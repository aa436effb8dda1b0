import { join } from 'node:path';
import { openRaft, recoverRaft } from '@flotilla/library';
import { afterEach, expect, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { TestCluster } from './cluster.ts';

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

test('a leader with changed code does not pass its object in memory on to a rebuilt node', async () => {
  const cluster = await TestCluster.start({ machine: adding(1) });
  const [correct, changed, rebuilt] = cluster.byRole();
  for (let count = 0; count < 5; count++) await cluster.finish(correct.node.propose(null));
  await cluster.run(500);
  changed.settings = { ...changed.settings, machine: adding(100) };
  await cluster.finish(changed.crash().start().node.transferLeadership(changed.id));
  await cluster.finish(rebuilt.crash().wipe().start().node.ready());
  expect(await cluster.finish(changed.node.read(sumOf))).toBe(401);
  expect(await cluster.finish(rebuilt.node.read(sumOf))).toBe(5);
});
