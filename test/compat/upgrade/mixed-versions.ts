// Operates a cluster in which each store, client and command can have a different version.
import assert from 'node:assert/strict';
import type { ClusterStatus, Db } from '@flotilla/client';
import type { Certificates } from '../../support/process/certificates.ts';
import type { Checkout } from '../../support/process/checkout.ts';
import { type BootstrapOptions, Cluster } from '../../support/process/cluster.ts';
import { pause } from '../../support/process/waits.ts';

export const STORES: readonly string[] = ['s1', 's2', 's3'];
export const SHARDS = 12;

const TIMEOUT_MS = 30_000;

export function progress(message: string): void {
  console.log(`${process.uptime().toFixed(0).padStart(4)} s  ${message}`);
}

/** Runs a scenario on new stores of a release. No store may log an error, because a repair could hide an incompatibility. */
export async function withCluster(
  release: Checkout,
  options: Pick<BootstrapOptions, 'args' | 'envOf'>,
  scenario: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const args = ['--json', ...(options.args ?? [])];
  const cluster = await Cluster.bootstrap({ ...options, args, binary: release, shards: SHARDS });
  try {
    await scenario(cluster);
    const lines = cluster.processes.flatMap(({ running }) => running.err);
    assert.deepEqual(
      lines.filter((line) => line.includes('"level":"error"')),
      [],
    );
  } catch (error) {
    for (const { id, binary, running } of cluster.processes)
      console.error([`--- ${id} (${binary.name})`, ...running.err.slice(-12)].join('\n'));
    throw error;
  }
}

export async function clientOf(
  { stores }: Cluster,
  version: Checkout,
  certificates?: Certificates,
): Promise<Db> {
  const { connect } = await version.import('@flotilla/client');
  const endpoints = stores.map(({ address }) => address);
  return connect({ endpoints, timeoutMs: TIMEOUT_MS, ...(certificates && { tls: certificates.tls }) });
}

/** The arguments that run a space-separated command against the cluster. */
export function command(cluster: Cluster, line: string): string[] {
  const endpoints = cluster.stores.map(({ address }) => address);
  return [...line.split(' '), `--endpoints=${endpoints.join(',')}`, `--timeout=${TIMEOUT_MS}ms`];
}

/** Waits until `flotilla status` of that version reports a healthy cluster, or no problem but mixed versions. */
export async function untilHealthy(cluster: Cluster, version: Checkout): Promise<void> {
  const isMixed = new Set(cluster.stores.map(({ binary }) => binary.name)).size > 1;
  const deadline = performance.now() + TIMEOUT_MS;
  for (;;) {
    const { code, out, err } = await version.run(command(cluster, 'status --json'));
    const { problems = [] }: Partial<ClusterStatus> = code === 2 ? JSON.parse(out) : {};
    const warnings = problems.filter(({ severity }) => severity !== 'advice').map(({ what }) => what);
    if (code === 0 || (isMixed && warnings.join() === 'the stores run 2 versions')) return;
    assert(performance.now() < deadline, `status (${version.name}) is not healthy:\n${out}${err}`);
    await pause(250);
  }
}
