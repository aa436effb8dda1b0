import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import type * as Library from '@flotilla/library';
import { freePorts } from '../../support/process/resources.ts';
import type { Context } from './context.ts';

const CALL = { timeoutMs: 60_000 };

/**
 * The installed library refuses code that would change acknowledged state, and continues with the former code. It warns of a
 * query that changes the state.
 */
export async function libraryReplay({ deployment }: Context): Promise<void> {
  const { openRaft, restoreRaft }: typeof Library = createRequire(deployment.pathOf('package.json'))(
    'flotilla/raft',
  );
  const directory = deployment.pathOf('library-replay');
  const port = await freePorts(2);
  const optionsOf = (id: string, fee: number) => ({
    id,
    dataDir: `${directory}/${id}`,
    peers: { a: `127.0.0.1:${port}`, b: `127.0.0.1:${port + 1}` },
    join: false,
    applyVersion: 1,
    initial: () => ({ padding: 'x'.repeat(100_000), sum: 0 }),
    apply: (state: { sum: number }, count: number) => (state.sum += fee * count),
  });
  await using a = await openRaft(optionsOf('a', 2));
  await using b = await openRaft(optionsOf('b', 2));
  for (let count = 0; count < 10; count++) await b.propose(1, CALL);
  await b.close();
  await assert.rejects(openRaft(optionsOf('b', 3)), /would change the acknowledged state/);
  await using former = await openRaft(optionsOf('b', 2));
  assert.equal(await former.propose(1, CALL), 22);

  const from = `${directory}/backup`;
  await a.backup(from, CALL);
  const copy = { ...optionsOf('c', 2), peers: undefined };
  await assert.rejects(
    restoreRaft({ ...copy, from, applyVersion: 2, oldestApplyVersion: 2 }),
    /needs version 1/,
  );
  await restoreRaft({ ...copy, from });
  await using restored = await openRaft(copy);
  assert.equal(await restored.propose(1, CALL), 24);

  await assert.rejects(
    former.read((state) => state.sum++, CALL),
    /a query cannot change the state/,
  );
  assert.equal(await former.propose(0, CALL), 22);
  await Promise.all([a.close(), former.close(), restored.close()]);
  rmSync(directory, { recursive: true });
}
