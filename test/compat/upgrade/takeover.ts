import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import type { Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

async function startSite(release: Checkout): Promise<string[]> {
  const { address } = await release.startSingleStore(temporaryDirectory(), 4);
  const endpoints = ['--endpoints', address];
  await release.output(['join', '1', '--stores', 's1', '--wait', ...endpoints]);
  return endpoints;
}

/** The working tree takes over between two sites of a release, whose archiver is upgraded and rolled back. */
export async function takeOverBesideRelease(release: Checkout): Promise<void> {
  const [primary, standby] = [await startSite(release), await startSite(release)];
  const dest = temporaryDirectory();
  const archive = (version: Checkout): Running =>
    version.spawn(['backup', 'follow', dest, '--every', '500ms', '--heartbeat', '2s', ...primary]);
  const takeOver = ['standby', 'promote', dest, '--accept-loss', '--take-over', ...standby];
  const expectRefused = async (): Promise<void> => {
    const { code, err } = await workingTree.run(takeOver);
    assert.equal(code, 1, err);
    assert.match(err, /a new sign of life/);
  };

  await release.output(['put', 'key', 'first', ...primary]);
  let archiver = archive(release);
  await archiver.line(/created full backup/);
  const follower = release.spawn(['standby', 'follow', dest, ...standby]);
  await follower.line(/applied restore point/);
  // Until the first sign is stored, a takeover judges the primary by its points.
  const signs = join(dest, 'activity');
  await until(
    'a sign of life',
    () => existsSync(signs) && readdirSync(signs).some((name) => name.endsWith('.json')),
  );
  await expectRefused();
  await archiver.stop();

  archiver = archive(workingTree);
  await archiver.line(/continuing/);
  await expectRefused();
  await release.output(['put', 'key', 'second', ...primary]);
  await follower.line(/applied restore point .*: 1 change/);
  const dump = ['dump', '--from-backup', dest, '--at', 'latest'];
  await until('a point with the write', async () => (await release.output(dump)).includes('second'));
  for (const command of [['list'], ['prune', '--keep', '1']]) {
    const { code, out, err } = await release.run(['backup', ...command, dest]);
    assert.equal(code, 0, err);
    assert.doesNotMatch(out + err, /activity|warning/);
  }
  await archiver.stop();

  await workingTree.output(takeOver);
  assert.match(await release.output(['get', 'key', ...standby]), /second/);
  await archive(release).line(/demoted this cluster/);
}
