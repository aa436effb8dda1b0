import assert from 'node:assert/strict';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import type { Cluster } from '../../support/process/cluster.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { settled, shardsOf, tagOf } from '../../support/process/shards.ts';
import { until } from '../../support/process/waits.ts';
import { PLACED_SINCE } from '../fixture/placed.ts';
import { compareVersions, describeRelease } from '../releases.ts';
import { CheckedLoad } from './checked-load.ts';
import { CheckedLocks } from './checked-locks.ts';
import { CheckedTransfers } from './checked-transfers.ts';
import { bootstrap, clientOf, command, SHARDS } from './mixed-versions.ts';
import { changeGroups, exerciseCommands } from './operations.ts';

export const REGIONS: Readonly<Record<string, string>> = { s1: 'eu', s2: 'us', s3: 'ap' };

/** Places two prefixes under the load of a released client, and then uses its CLI. Returns the number of checked requests. */
export async function usePlacedPrefixes(cluster: Cluster, release: Checkout, seed: number): Promise<number> {
  await bootstrap(cluster, workingTree);
  await using oldClient = await clientOf(cluster, release);
  await using newClient = await clientOf(cluster, workingTree);
  const { admin } = newClient;
  await until(
    'all regions',
    async () => (await admin.config()).stores.every(({ region }) => region) || undefined,
  );
  const hasFormat2 = describeRelease(release.name).format >= 2;
  const load = new CheckedLoad({ oldClient, newClient }, seed);
  const transfers = hasFormat2 ? await CheckedTransfers.start([oldClient, newClient], seed) : undefined;
  const locks = hasFormat2 ? new CheckedLocks([oldClient, newClient], seed) : undefined;
  const round = (): Promise<unknown> => Promise.all([load.round(), transfers?.round(), locks?.round()]);
  await round();

  // Only group 2 has a policy of its own, so the shards must move there.
  const regions = Object.values(REGIONS);
  const placed = shardsOf(await admin.config(), 1).slice(0, 2);
  await admin.setPlacement(2, { regions });
  for (const shard of placed) await admin.placePrefix(tagOf(shard, SHARDS), regions);
  assert.deepEqual(shardsOf(await settled(oldClient, 90_000), 2), placed);
  await round();

  await exerciseCommands(cluster, release);
  await changeGroups(cluster, release, oldClient);
  await expectRefusal(release, command(cluster, `move ${placed[0]} 1`), /prefix/);
  await expectRefusal(release, command(cluster, 'leave 2'), /prefix/);
  await release.output(command(cluster, 'rebalance'));
  assert.deepEqual(shardsOf(await settled(oldClient, 90_000), 2), placed);
  if (hasFormat2) await exchangeBackups(cluster, release);
  await round();
  await transfers?.verify();
  await locks?.verify();
  return await load.verify(oldClient);
}

/** The release still takes backups. If it knows no rules, it refuses a backup with rules, which it would restore into any region. */
async function exchangeBackups(cluster: Cluster, release: Checkout): Promise<void> {
  const [plain, withRules] = [temporaryDirectory(), temporaryDirectory()];
  await release.output([...command(cluster, 'backup create'), plain]);
  await workingTree.output(['backup', 'verify', plain]);
  await workingTree.output([...command(cluster, 'backup create'), withRules]);
  const verify = ['backup', 'verify', withRules];
  if (compareVersions(release.name, PLACED_SINCE) >= 0) await release.output(verify);
  else await expectRefusal(release, verify, /upgrade Flotilla/);
}

async function expectRefusal(cli: Checkout, args: readonly string[], reason: RegExp): Promise<void> {
  const { code, out, err } = await cli.run(args);
  assert.equal(code, 1, out + err);
  assert.match(out + err, reason);
}
