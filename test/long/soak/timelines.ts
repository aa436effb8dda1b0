import assert from 'node:assert/strict';
import { globSync, rmSync } from 'node:fs';
import type { Context } from './context.ts';

const DEST = 'shared-backups';

/** A restore follows a cluster that has taken over. A copy competes with that cluster until it is removed. */
export async function timelines({ deployment }: Context): Promise<void> {
  const backUpNewCluster = (key: string, restoreFlags?: readonly string[]): Promise<void> =>
    deployment.withSeparateCluster(async (db) => {
      const endpoints = ['--endpoints', deployment.separateAddress(0)];
      if (restoreFlags !== undefined)
        await deployment.flotilla('restore', DEST, ...restoreFlags, ...endpoints);
      await db.put(key, '');
      await deployment.flotilla('backup', 'create', DEST, ...endpoints);
    });
  const dump = (...flags: string[]): Promise<string> =>
    deployment.flotilla('dump', '--from-backup', DEST, ...flags);

  await backUpNewCluster('first');
  await backUpNewCluster('second', ['--take-over']);
  await backUpNewCluster('staging', []);
  assert.match(await deployment.flotilla('backup', 'list', DEST), /has taken over from/);
  assert.match(await deployment.flotilla('backup', 'prune', DEST, '--keep', '1'), /removed 0 of 3/);
  await assert.rejects(dump, /2 timelines/);
  const ids = globSync('*', { cwd: deployment.pathOf(DEST) }).filter((each) => each !== 'succession');
  const name = ids.sort().at(-1)?.slice(-8) ?? '';
  assert.match(await dump('--timeline', name), /staging/);
  await deployment.flotilla('backup', 'prune', DEST, '--remove-timeline', name);
  assert.match(await dump(), /first.*\n.*second/);
  rmSync(deployment.pathOf(DEST), { recursive: true });
}
