import assert from 'node:assert/strict';
import { nextPoint } from '../../support/process/archiver.ts';
import { lastingContents } from '../../support/process/contents.ts';
import { Server } from '../../support/process/server.ts';
import { until } from '../../support/process/waits.ts';
import { ARCHIVE, type Deployment } from './deployment.ts';

const LATE_KEY = 'soak/after-takeover';

/** The demoted cluster at `endpoints` becomes a standby and takes over. The primary's archiver must then fence it. */
export async function takeOver(
  deployment: Deployment,
  endpoints: readonly string[],
  onFailure: (error: Error) => void,
): Promise<void> {
  const { archiver } = deployment;
  const second = [...ARCHIVE, '--endpoints', endpoints.join()];
  const args = ['standby', 'follow', ...second, '--resync', '--json'];
  const follower = new Server({ id: 'second resync', binary: deployment.binary(), args, onFailure });
  await follower.spawn().event('point');
  await follower.stop();
  await using former = await deployment.connect();
  await nextPoint(archiver, () => former.put('soak/before-takeover', 'archived'));
  const expected = await lastingContents(former);

  const promote = (): Promise<string> =>
    deployment.flotilla('standby', 'promote', ...second, '--accept-loss', '--take-over');
  await assert.rejects(promote(), /first stop or demote it/);
  await archiver.stop('SIGKILL');
  const decision = await deployment.flotilla('standby', 'promote', ...second, '--accept-loss', '--plan');
  assert.match(decision, /would open this cluster as a drill/);
  await promote();
  await using promoted = await deployment.clientModule.connect({ endpoints });
  // The next resync must undo the first split, and reuse its shard number for another.
  if (deployment.layout === 'range') {
    assert((await former.admin.splitAt(LATE_KEY)).changed);
    assert((await promoted.admin.splitAt('soak/before-takeover')).changed);
  }
  await former.put(LATE_KEY, 'written before the archiver returned');
  const { err } = archiver.spawn();
  const report = await until(
    'the last point',
    () => err.find((line) => line.includes('"last-point"')),
    120_000,
  );
  await assert.rejects(former.put(LATE_KEY, 'refused', { timeout: 5_000 }), /demoted/);

  assert.deepEqual(await lastingContents(promoted), expected);
  const { id, takeoverPointId } = JSON.parse(report);
  const dump = (point: string): Promise<string> =>
    deployment.flotilla('dump', '--from-backup', ...ARCHIVE, '--id', point, LATE_KEY);
  assert.match(await dump(id), /written before the archiver returned/);
  assert.equal(await dump(takeoverPointId), '');
}
