import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as current from '@flotilla/library';
import { freePorts, temporaryDirectory } from '../../support/process/resources.ts';
import { releasedPackage } from '../released-package.ts';

type Library = Pick<typeof current, 'openRaft'>;
type Node = current.RaftService<unknown, unknown, unknown>;

const IDS = ['a', 'b', 'c'];
const CALL = { timeoutMs: 60_000 };

/** Both count their commands in an object, whose digest differs between formats 2 and 3. */
const machines: readonly object[] = [
  {
    apply(state: current.State<{ count: number }>) {
      const count = (state.get('key')?.count ?? 0) + 1;
      state.put('key', { count });
      return count;
    },
  },
  {
    initial: () => ({ padding: 'x'.repeat(2_000), count: 0 }),
    apply: (state: { count: number }) => ++state.count,
  },
];

/** A node can return to the package 0.6.0 until all are upgraded, and a backup of that package is restored. */
export async function rollBackLibrary(): Promise<void> {
  const released: Library = await import(join(releasedPackage('0.6.0'), 'dist/bundle/esm/raft.js'));
  for (const machine of machines) await rollBack(released, machine as current.MapMachine<unknown, unknown>);
}

async function rollBack(released: Library, machine: current.MapMachine<unknown, unknown>): Promise<void> {
  const directory = temporaryDirectory();
  const from = join(directory, 'backup');
  const port = await freePorts(IDS.length);
  const peers = Object.fromEntries(IDS.map((id, at) => [id, `127.0.0.1:${port + at}`]));
  const nodes = new Map<string, Node>();
  const open = async (id: string, { openRaft }: Library): Promise<void> => {
    await nodes.get(id)?.close();
    nodes.set(id, await openRaft({ ...machine, applyVersion: 1, id, peers, dataDir: join(directory, id) }));
  };
  let count = 0;
  const expectAgreement = async (format: number): Promise<void> => {
    for (const node of nodes.values())
      for (let call = 0; call < 5; call++) assert.equal(await node.propose(null, CALL), ++count);
    // The nodes compare their digests, and store their state.
    await sleep(1_500);
    for (const node of nodes.values()) {
      await node.ready(CALL);
      assert.equal(node.status().format, format);
    }
  };
  try {
    for (const id of IDS) await open(id, released);
    await expectAgreement(2);
    await nodes.get('c')?.backup(from, CALL);
    for (const library of [current, released, current]) {
      for (const id of ['a', 'b']) await open(id, library);
      await expectAgreement(2);
    }
    await open('c', current);
    while ([...nodes.values()].some((node) => node.status().format !== 3)) await sleep(50);
    await assert.rejects(open('c', released), /upgrade Flotilla$/);
    await open('c', current);
    await expectAgreement(3);
  } finally {
    await Promise.all([...nodes.values()].map((node) => node.close()));
  }
  const options = { ...machine, dataDir: temporaryDirectory() };
  await current.restoreRaft({ ...options, from });
  await using restored = await current.openRaft(options);
  assert.equal(await restored.propose(null, CALL), 16);
}
