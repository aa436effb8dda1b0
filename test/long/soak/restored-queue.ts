import assert from 'node:assert/strict';
import type { Context } from './context.ts';

const NAMESPACE = 'soak/restored-queue/';
const DEST = 'queue-backups';

/** Deletes a namespace with a queue. The job returns only when the restore names the queue. */
export async function restoredQueue({ deployment, db }: Context): Promise<void> {
  const shop = db.namespace(NAMESPACE);
  await shop.put('order', 'tea');
  await shop.queue('mail').add('receipt');
  await deployment.flotilla('backup', 'create', DEST);
  await deployment.flotilla('backup', 'prune', DEST, '--keep', '1');
  await db.deleteRange({ prefix: NAMESPACE });

  const restore = (prefix: string): Promise<string> =>
    deployment.flotilla('restore', DEST, '--prefix', prefix, '--keep-request-ids');
  assert.match(await restore(NAMESPACE), /created 1 key .*skipped 1 queue/);
  assert.equal((await shop.queue('mail').stats()).due, 0);
  await restore(`${NAMESPACE}queue/{mail}/`);
  assert.equal((await shop.queue('mail').stats()).due, 1);
  await db.deleteRange({ prefix: NAMESPACE });
}
