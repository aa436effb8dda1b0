// Operates a cluster in which each store, client and command can have a different version.
import assert from 'node:assert/strict';
import type { ClusterStatus, Db } from '@flotilla/client';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import type { Cluster } from '../../support/process/cluster.ts';
import type { Binary } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';
import { pause } from '../../support/process/waits.ts';
import { compareVersions } from '../releases.ts';

export const STORES: readonly string[] = ['s1', 's2', 's3'];
export const SHARDS = 12;

const TIMEOUT_MS = 30_000;

/** With these flags, collections delete objects within a run. Each has the first version that accepts it. */
const TIER_FLAGS = { '--tier-upload-timeout=15s': '0.3.0', '--tier-retention=0s': '0.4.0' };

/** The binary for the stores of a version, with the flags that it accepts. */
export function storeBinary(version: Checkout): Binary {
  const flags = Object.entries(TIER_FLAGS)
    .filter(([, since]) => version === workingTree || compareVersions(version.name, since) >= 0)
    .map(([flag]) => flag);
  return { name: version.name, spawn: (args) => version.spawn([...args, '--json', ...flags]) };
}

/** Starts all stores and creates data groups 1 and 2. */
export async function bootstrap(cluster: Cluster, version: Checkout): Promise<void> {
  await Promise.all(cluster.stores.map((store) => store.start(storeBinary(version))));
  await using db = await clientOf(cluster, version);
  await db.admin.join({ 1: STORES, 2: STORES });
  await settled(db);
}

export async function clientOf({ stores }: Cluster, version: Checkout): Promise<Db> {
  const { connect } = await version.import('@flotilla/client');
  return connect({ endpoints: stores.map(({ address }) => address), timeoutMs: TIMEOUT_MS });
}

/** The arguments that run a space-separated command against the cluster. */
export function command(cluster: Cluster, line: string, stores: readonly string[] = STORES): string[] {
  const endpoints = stores.map((id) => cluster.store(id).address);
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

/** Error-level log lines of every process so far. An automatic repair could otherwise hide an incompatibility. */
export function loggedErrors({ processes }: Cluster): string[] {
  return processes.flatMap(({ running }) => running.err.filter((line) => line.includes('"level":"error"')));
}

export function logTails({ processes }: Cluster): string {
  return processes
    .flatMap(({ id, binary, running }) => [`--- ${id} (${binary.name})`, ...running.err.slice(-12)])
    .join('\n');
}
