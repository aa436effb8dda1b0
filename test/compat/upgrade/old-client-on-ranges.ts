import assert from 'node:assert/strict';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { clientOf } from './mixed-versions.ts';

const KEYS = [...'abcdefgh'].flatMap((letter) => [`${letter}/1`, `${letter}/2`]);

/** The client and the CLI of a release follow and make splits in a new range cluster, and exchange backups with it. */
export async function useRanges(release: Checkout): Promise<void> {
  const cluster = await Cluster.start({ stores: 1, args: ['--layout', 'range'] });
  await using oldClient = await clientOf(cluster, release);
  await using newClient = await clientOf(cluster, workingTree);
  const splits = [
    () => newClient.admin.splitAt('c'),
    () => oldClient.admin.splitAt('e'),
    () => newClient.admin.spread('g/', { shards: 2 }),
  ];
  for (const [round, split] of splits.entries()) {
    await split();
    await oldClient.atomic({ writes: KEYS.map((key) => ({ type: 'put', key, value: `${round}` })) });
    for (const db of [oldClient, newClient]) {
      const rows = (await db.scan().toArray()).map((record) => [record.key, record.text()]);
      assert.deepEqual(
        rows,
        KEYS.map((key) => [key, `${round}`]),
      );
    }
  }
  for (const [writer, reader] of [
    [release, workingTree],
    [workingTree, release],
  ] as const) {
    const destination = temporaryDirectory();
    await writer.output(['backup', 'create', destination, `--endpoints=${cluster.endpoints.join()}`]);
    await reader.output(['backup', 'verify', destination]);
  }
  await cluster.stop();
}
