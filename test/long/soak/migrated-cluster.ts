import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { VOTERS, type Voters } from '../../compat/fixture/voters.ts';
import { readExpected, unpacked } from '../../compat/recorded-files.ts';
import { Store } from '../../support/process/server.ts';
import type { Context } from './context.ts';

const RECORDING = ['0.7.0', 'voters-leave'] as const;

/** A separate cluster starts on directories that an older release left during a leave, and migrates by itself. */
export async function migratedCluster({ deployment }: Context): Promise<void> {
  const { writers } = readExpected<Voters>(...RECORDING);
  const data = unpacked(...RECORDING);
  const endpoints = VOTERS.map((_, at) => deployment.separateAddress(at));
  const stores = VOTERS.map(
    (id, at) =>
      new Store({
        id,
        binary: deployment.binary(),
        address: deployment.separateAddress(at),
        data: join(data, id),
        args: [`--join=${endpoints.join()}`],
      }),
  );
  try {
    await Promise.all(stores.map((store) => store.start()));
    await using db = await deployment.clientModule.connect({ endpoints, timeout: 60_000 });
    for (const { keys, acknowledged } of writers)
      for (const record of await db.getMany(keys))
        assert(Number(record?.text()) >= acknowledged, `${keys} lost a write`);
    await db.transaction(async (tx) => tx.increment('soak/migrated'));
    assert.equal((await db.get('soak/migrated'))?.text(), '1');
  } finally {
    await Promise.all(stores.map((store) => store.stop('SIGKILL')));
    rmSync(data, { recursive: true });
  }
}
