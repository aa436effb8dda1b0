import assert from 'node:assert/strict';
import { nextPoint } from '../../support/process/archiver.ts';
import type { Context } from './context.ts';
import { ARCHIVE } from './deployment.ts';
import { checkRecords, makeValue } from './values.ts';

/** Deletes records, and restores them from the point that `backup history` names. */
export async function prefixHistory({ deployment, db, random, scale }: Context): Promise<void> {
  const { archiver } = deployment;
  const prefix = `soak/history/${random.below(1e9)}/`;
  const records = new Map(
    Array.from({ length: 200 * scale }, (_, at) => [
      prefix + at,
      makeValue(prefix + at, at === 0 ? 300_000 : 100, at % 2 === 0),
    ]),
  );
  const awaitPoint = (): Promise<string> => nextPoint(archiver, () => db.put('soak/point', prefix));
  // The records of a job must not count.
  const queue = db.namespace(prefix).queue('mail');
  await queue.add({}, { id: 'removed' });
  await queue.remove('removed');
  await db.putMany(records);
  await awaitPoint();
  await db.deleteRange({ prefix });
  await awaitPoint();
  const text = await deployment.flotilla(
    'backup',
    'history',
    ...ARCHIVE,
    '--prefix',
    prefix,
    '--since',
    '5m',
    '--json',
  );
  const changes: readonly { writes: number; deletes: number; at: string }[] = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .filter(({ event }) => event === 'changes');
  for (const kind of ['writes', 'deletes'] as const)
    assert.equal(
      changes.reduce((sum, each) => sum + each[kind], 0),
      records.size,
      text,
    );
  const at = changes.find(({ deletes }) => deletes > 0)?.at ?? '';
  await deployment.flotilla('restore', ...ARCHIVE, '--prefix', prefix, '--at', at, '--keep-request-ids');
  await checkRecords(db, prefix, records);
  await db.deleteRange({ prefix });
}
