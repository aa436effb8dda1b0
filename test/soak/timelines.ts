import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import type { Context } from './context.ts';

const DEST = 'shared-backups';

/** A restored cluster continues the timeline of its source. An unrelated cluster competes with it until it is removed. */
export async function timelines({ deployment }: Context): Promise<void> {
  const backUpNewCluster = (key: string, isRestored: boolean): Promise<void> =>
    deployment.withSeparateCluster(async (db) => {
      const endpoints = ['--endpoints', deployment.separateAddress(0)];
      if (isRestored) await deployment.flotilla('restore', DEST, ...endpoints);
      await db.put(key, '');
      await deployment.flotilla('backup', 'create', DEST, ...endpoints);
    });
  const dump = (...flags: string[]): Promise<string> =>
    deployment.flotilla('dump', '--from-backup', DEST, ...flags);

  await backUpNewCluster('first', false);
  await backUpNewCluster('second', true);
  await backUpNewCluster('unrelated', false);
  assert.match(await deployment.flotilla('backup', 'prune', DEST, '--keep', '1'), /removed 0 of 3/);
  await assert.rejects(dump, /2 timelines/);
  const name = readdirSync(deployment.pathOf(DEST)).sort().at(-1)?.slice(-8) ?? '';
  assert.match(await dump('--timeline', name), /unrelated/);
  await deployment.flotilla('backup', 'prune', DEST, '--remove-timeline', name);
  assert.match(await dump(), /first.*\n.*second/);
  rmSync(deployment.pathOf(DEST), { recursive: true });
}
