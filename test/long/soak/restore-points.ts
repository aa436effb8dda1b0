import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { nextPoint, startArchiver, timesOf } from '../../support/process/archiver.ts';
import { until } from '../../support/process/waits.ts';
import { type Context, together } from './context.ts';
import { ARCHIVE, ARCHIVE_KEYS, type Deployment } from './deployment.ts';
import { checkRecords, makeValue } from './values.ts';

const PREFIX = 'soak/points/';
const CALLERS = 100;
const LENGTHS = [10, 300, 5_000] as const;
/** The first, besides one for each new key. No other activity may end the journal. */
const BACKUPS_MAX = 1;

/** Rotates the key of the running archiver, and returns the number of rotations so far. */
async function rotateKey(deployment: Deployment): Promise<number> {
  const { archiver } = deployment;
  const path = deployment.pathOf(ARCHIVE_KEYS);
  const keys = readFileSync(path, 'utf8').split('\n');
  const { length } = timesOf(archiver, 'created');
  writeFileSync(path, [randomBytes(32).toString('hex'), ...keys].join('\n'));
  await until('a full backup with the new key', () => timesOf(archiver, 'created').length > length, 300_000);
  return keys.length;
}

/**
 * Deletes records that were written while the archiver was down, and restores them from a point between a manual backup and
 * a key rotation. The command compares all shards with the point's digests, so this also checks the changes of every other
 * activity.
 */
export async function restorePoints({ deployment, db, random, scale }: Context): Promise<void> {
  const { archiver } = deployment;
  const tag = random.below(1e9);
  const records = new Map(
    Array.from({ length: 300 * scale }, (_, at) => {
      const length = at === 0 ? 1e6 : (LENGTHS[at % LENGTHS.length] as number);
      return [PREFIX + at, makeValue(`${at} ${tag}`, length, at % 2 === 0)] as const;
    }),
  );
  await archiver.stop(random.chance(0.5) ? 'SIGKILL' : 'SIGTERM');
  await db.putMany(records);
  await startArchiver(archiver);
  await deployment.flotilla('backup', 'create', ...ARCHIVE, '--incremental');
  await together(CALLERS, () => db.increment(`${PREFIX}counter`));
  records.set(`${PREFIX}counter`, Buffer.from(`${CALLERS}`));
  const time = await nextPoint(archiver, () => db.put('soak/point', `${tag}`));
  await nextPoint(archiver, () => db.deleteRange({ prefix: PREFIX }));
  const rotations = await rotateKey(deployment);
  await deployment.flotilla('backup', 'prune', ...ARCHIVE, '--keep-for', '5m');
  await assert.rejects(deployment.flotilla('restore', ...ARCHIVE, '--prefix', PREFIX), /needs a time/);
  await deployment.flotilla('restore', ...ARCHIVE, '--prefix', PREFIX, '--at', time, '--keep-request-ids');
  await checkRecords(db, PREFIX, records);
  await db.deleteRange({ prefix: PREFIX });
  assert(timesOf(archiver, 'created').length <= BACKUPS_MAX + rotations, 'the archiver has lost its journal');
}
