import assert from 'node:assert/strict';
import { connect } from '@flotilla/client';
import { nextPoint, startArchiver, timesOf } from '../../support/process/archiver.ts';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import type { Cluster } from '../../support/process/cluster.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { Server } from '../../support/process/server.ts';
import { until } from '../../support/process/waits.ts';
import { bootstrap, command, SHARDS } from './mixed-versions.ts';

const KEYS = Array.from({ length: 200 }, (_, at) => `key/${at}`);

/** The archiver of a release follows a new cluster through one doubling, and that of the working tree through the next. */
export async function archiveThroughDoublings(cluster: Cluster, release: Checkout): Promise<void> {
  await bootstrap(cluster, workingTree);
  await using db = await connect({ endpoints: cluster.endpoints, timeout: 60_000 });
  const dest = temporaryDirectory();
  const args = [...command(cluster, 'backup follow --json --every 200ms'), dest];
  const old = new Server({ id: 'old archiver', binary: release, args });
  const current = new Server({
    id: 'archiver',
    binary: workingTree,
    args: [...args, '--heartbeat', '200ms'],
  });
  const dumpAt = (time: string): string[] => ['dump', 'key/', '--from-backup', dest, '--at', time];
  const write = async (archiver: Server, value: string): Promise<{ time: string; dump: string }> => {
    await db.putMany(KEYS.map((key) => [key, value] as const));
    const time = await nextPoint(archiver, () => db.put('point', value));
    return { time, dump: await workingTree.output(command(cluster, 'dump key/')) };
  };

  await startArchiver(old);
  const readable = [await write(old, 'first')];
  await workingTree.output(command(cluster, `shards double --from ${SHARDS}`));
  await until('a full backup after the doubling', () => timesOf(old, 'created')[1], 60_000);
  readable.push(await write(old, 'second'));
  await old.stop();

  await startArchiver(current);
  await until('heartbeats', () => timesOf(current, 'point')[2], 60_000);
  readable.push(await write(current, 'third'));
  await workingTree.output(command(cluster, `shards double --from ${2 * SHARDS}`));
  const afterSplit = await write(current, 'fourth');
  await current.stop();
  assert.deepEqual(timesOf(current, 'created'), []);

  for (const { time, dump } of readable)
    for (const reader of [release, workingTree]) assert.equal(await reader.output(dumpAt(time)), dump);
  await assert.rejects(release.output(dumpAt(afterSplit.time)), /has format 2.*upgrade Flotilla/);
  // A release may refuse to prune, but must not remove the points that it cannot read.
  await release.run(['backup', 'prune', dest, '--keep', '1']);
  assert.equal(await workingTree.output(dumpAt(afterSplit.time)), afterSplit.dump);
  assert.match(
    await workingTree.output(['backup', 'list', dest]),
    new RegExp(` ${2 * SHARDS}-${4 * SHARDS} `),
  );
}
