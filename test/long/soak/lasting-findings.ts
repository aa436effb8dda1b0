import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { Cluster } from '../../support/process/cluster.ts';
import { Store } from '../../support/process/server.ts';
import { health, until } from '../../support/process/waits.ts';
import type { Context } from './context.ts';

/** A separate cluster is recovered from one store and scaled. One of its machines then starts a cluster of its own. */
export async function lastingFindings({ deployment }: Context): Promise<void> {
  const binary = deployment.binary();
  const port = Number(deployment.separateAddress(0).split(':')[1]);
  const cluster = await Cluster.bootstrap({ binary, port, shards: 3 });
  const [s1, s3] = [cluster.store('s1'), cluster.store('s3')];
  const alone = new Store({
    id: 's3',
    binary,
    address: s3.address,
    data: `${s3.data}.alone`,
    args: ['--bootstrap=s3', '--shards=1'],
  });
  const flotilla = (...args: string[]): Promise<string> =>
    deployment.flotilla(...args, `--endpoints=${s1.address}`);
  const untilMetric = (line: string): Promise<boolean> =>
    until(line, async () => (await (await fetch(`http://${s1.address}/metrics`)).text()).includes(line));
  try {
    await flotilla('scale', '--groups=1');
    await flotilla('verify');
    await cluster.kill(...cluster.ids);
    for (const { data } of cluster.stores.slice(1)) rmSync(data, { recursive: true });
    await deployment.flotilla('recover', s1.data, '--lost=s2,s3', '--accept-data-loss');
    await cluster.revive('s1');
    await cluster.revive('s2', 's3');
    await untilMetric('flotilla_groups_under_replicated 2');
    await health(cluster, 'Degraded');
    assert.match(await flotilla('scale', '--groups=1'), /added replicas to group 1 and the controller group/);
    await health(cluster, 'Healthy');

    // The others would take in an empty store at that address.
    await cluster.kill(...cluster.ids);
    await alone.start();
    await cluster.revive('s1', 's2');
    await untilMetric('flotilla_findings{kind="foreign-cluster"} 1');
    await flotilla('put', 'still', 'served');
  } finally {
    if (!alone.isDown) await alone.stop();
    await cluster.stop();
    rmSync(cluster.directory, { recursive: true });
  }
}
