import { formatList } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import { siteRoleOf } from '@flotilla/wire/internal/cluster-role';
import {
  type ClientCore,
  type ClientFailure,
  type ClientOptions,
  type ClientPorts,
  failure,
  settingsOf,
} from '../core/index.ts';
import { type Connected, candidate, precedes, readFirstShard, SILENT_SITE_MS, start } from './candidate.ts';

interface Site {
  readonly core: ClientCore;
  /** `unconfirmed`: it reports the role of a primary, but has not served a read. */
  state: 'connecting' | 'unconfirmed' | 'open';
  failure?: ClientFailure;
}

/** Connects to all the clusters in parallel, and keeps the one that is open (docs/internals/standby.md#choosing-a-site). */
export async function chooseSite(
  ports: ClientPorts,
  options: ClientOptions,
  clusterIds: readonly string[],
): Promise<Connected> {
  const sites = clusterIds.map((id): Site => ({ core: candidate(ports, options, id), state: 'connecting' }));
  await examine(ports, sites, settingsOf(options).connectTimeoutMs);
  const primaries = sites.filter(
    ({ core, state }) => state !== 'connecting' && core.closure.first === undefined,
  );
  const serving = primaries.filter(({ state }) => state === 'open');
  // A new primary that is only restarting must not lose its clients to the former one.
  const open = primaries.filter((site) =>
    serving.some(({ core }) => core === site.core || precedes(core, site.core)),
  );
  // A primary that has lost one group still serves the keys of the others.
  const best = open.length > 0 ? open : primaries;
  const chosen = best.length === 1 ? best[0]?.core : undefined;
  const result = chosen ?? (open.length > 1 ? severalOpen(open) : noneOpen(sites));
  for (const { core } of sites) if (core !== chosen) core.close();
  return result;
}

async function examine({ timers }: ClientPorts, sites: readonly Site[], timeoutMs: number): Promise<void> {
  const limits: TimerId[] = [];
  const dropSilent = (): void => {
    for (const { core, state } of sites) if (state === 'connecting') core.close();
  };
  const examined = sites.map(async (site) => {
    const connected = await start(site.core);
    if ('code' in connected) {
      site.failure = connected;
      return;
    }
    site.state = 'unconfirmed';
    if ((connected.closure.first ?? (await readFirstShard(connected))) !== undefined) return;
    site.state = 'open';
    limits.push(timers.set(SILENT_SITE_MS, dropSilent));
  });
  // This ends only reads. A client that is still connecting reports its own timeout first.
  const late = new Promise<void>((resolve) => limits.push(timers.set(timeoutMs + 1, resolve)));
  await Promise.race([Promise.all(examined), late]);
  for (const limit of limits) timers.clear(limit);
}

function severalOpen(open: readonly Site[]): ClientFailure {
  return failure(
    'cluster-mismatch',
    `clusters ${formatList(open.map(({ core }) => core.clusterId))} are open at the same time, and share neither keys nor locks: ` +
      'demote or stop the former primary, or give only the ID of the cluster to use',
    'not-applied',
    { reason: 'several-primaries' },
  );
}

function noneOpen(sites: readonly Site[]): ClientFailure {
  const failures = sites.flatMap((site) => site.failure ?? []);
  // A closed cluster may not know the current credentials, so only the refusal of another one is final.
  const refusal = failures.find(
    ({ code, details }) =>
      code !== 'cluster-mismatch' && details.reason !== undefined && details.role === undefined,
  );
  if (refusal !== undefined) return refusal;
  const states = sites.map(({ core, failure: failed }) => {
    const isDrill = siteRoleOf(core.routes.config) === 'drill';
    const role = isDrill ? 'a drill, which has not taken over' : core.closure.current?.details.reason;
    return `cluster ${core.clusterId}: ${role ?? failed?.details.reasons ?? 'it served no read in time'}`;
  });
  if (sites.every((site) => site.failure?.code === 'cluster-mismatch')) return failures[0] as ClientFailure;
  const closed = sites.find(({ core }) => core.closure.current !== undefined)?.core.closure.current;
  const role = failures.find(({ details }) => details.role !== undefined)?.details.role;
  return failure(
    'unavailable',
    `no cluster is open (${states.join('; ')}): check the primary, or finish the promotion of the standby`,
    'not-applied',
    closed?.details ?? (role === undefined ? {} : { reason: role, role }),
  );
}
