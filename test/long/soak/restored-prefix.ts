import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import type { Context } from './context.ts';
import { checkRecords, makeValue } from './values.ts';

const PREFIX = 'soak/restored/';
const KEY_FILE = 'certs/backup-encryption.key';
const SOURCE = ['encrypted-backups', '--encryption-key', KEY_FILE];
const DUMP = 'restored.jsonl';
/** Other activities use request IDs meanwhile. */
const KEEP = '--keep-request-ids';

/** Deletes and changes the keys of a prefix, and brings them back from an encrypted backup in each way. */
export async function restoredPrefix(
  { deployment, db, random, scale }: Context,
  signal: AbortSignal,
): Promise<void> {
  const seed = random.below(2 ** 31);
  const records = new Map(
    Array.from({ length: 300 * scale }, (_, at) => [
      PREFIX + at,
      makeValue(`${seed} ${at}`, random.below(at % 100 === 0 ? 200_000 : 200), at % 2 === 0),
    ]),
  );
  const [timed, changed] = [`${PREFIX}1`, `${PREFIX}2`];
  await db.putMany(records);
  await db.expire(timed, 3_600_000);
  if (!existsSync(deployment.pathOf(KEY_FILE))) await deployment.flotilla('cert', 'encryption-key');
  await deployment.flotilla('backup', 'create', ...SOURCE);
  await deployment.flotilla('backup', 'prune', ...SOURCE, '--keep', '1');

  await db.deleteRange({ prefix: PREFIX });
  const watch = db.watch({ prefix: PREFIX, signal });
  await watch.ready;
  await deployment.flotilla('restore', ...SOURCE, '--prefix', PREFIX, KEEP);
  const unseen = new Set(records.keys());
  for await (const { key, type } of watch) {
    assert(type === 'put' && unseen.delete(key), `an unexpected ${type} of ${key}`);
    if (unseen.size === 0) break;
  }
  await checkRecords(db, PREFIX, records);
  assert(Number.isFinite(await db.ttl(timed)), `${timed} has lost its expiry`);

  await db.deleteRange({ prefix: PREFIX });
  await db.putMany([changed, `${PREFIX}extra`].map((key) => [key, 'newer'] as const));
  writeFileSync(
    deployment.pathOf(DUMP),
    await deployment.flotilla('dump', PREFIX, '--from-backup', ...SOURCE),
  );
  assert.match(await deployment.flotilla('load', DUMP, '--plan', KEEP), /overwriting 1 key/);
  await deployment.flotilla('load', DUMP, '--if-absent', KEEP);
  assert.equal((await db.get(changed))?.text(), 'newer');
  const flags = ['--prefix', PREFIX, '--overwrite', '--delete-extra', KEEP];
  assert.match(await deployment.flotilla('restore', ...SOURCE, ...flags), /created 0 keys/);
  await checkRecords(db, PREFIX, records);
  await db.deleteRange({ prefix: PREFIX });
}
