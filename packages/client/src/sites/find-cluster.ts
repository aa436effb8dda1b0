import { formatList, quote } from '@flotilla/base';
import { siteRoleOf } from '@flotilla/wire/internal/cluster-role';
import {
  ClientCore,
  type ClientFailure,
  type ClientOptions,
  type ClientPorts,
  failure,
  settingsOf,
} from '../core/index.ts';
import { InvalidArgumentError } from '../errors.ts';
import { type Connected, readFirstShard, start } from './candidate.ts';
import { chooseSite } from './choose-site.ts';
import { findOtherCluster, unlistedEndpoints } from './other-clusters.ts';
import { endWhenReplaced } from './successor-check.ts';

const CLUSTERS_MAX = 8;
/** The limit of one attempt, if there are further ones. */
const ATTEMPT_MS = 10_000;
const RETRY_MIN_MS = 50;
const RETRY_MAX_MS = 1_000;

function clusterIdsOf(options: ClientOptions): string[] {
  const { clusterId } = settingsOf(options);
  if (clusterId === '') return [];
  const ids = typeof clusterId === 'string' ? clusterId.split(',').map((id) => id.trim()) : [''];
  if (!ids.includes('') && ids.length <= CLUSTERS_MAX) return [...new Set(ids)];
  throw new InvalidArgumentError(
    `the cluster ID ${quote(clusterId)} is invalid: give one string with 1 to ${CLUSTERS_MAX} IDs, separated by commas`,
  );
}

/** Makes one attempt to connect. With fewer than two IDs, the result may be a closed cluster, which operators must reach. */
export async function findCluster(ports: ClientPorts, options: ClientOptions): Promise<Connected> {
  const ids = clusterIdsOf(options);
  if (ids.length > 1) {
    const chosen = await chooseSite(ports, options, ids);
    if ('code' in chosen) return chosen;
    const otherIds = ids.filter((id) => id !== chosen.clusterId);
    endWhenReplaced(chosen, { ...options, connectTimeoutMs: ATTEMPT_MS }, otherIds);
    return chosen;
  }
  const first = await start(new ClientCore(ports, { ...options, clusterId: ids[0] ?? '' }));
  if ('code' in first || ids.length > 0) return first;
  if ((siteRoleOf(first.routes.config) ?? 'primary') === 'primary') return first;
  const others = new Set(unlistedEndpoints(first));
  const open = await findOtherCluster(
    first,
    ({ role = 'primary' }) => role === 'primary',
    (address) => others.delete(address),
  );
  // A drill serves requests, and any of the other endpoints may belong to its silent primary.
  first.closure.refusesDrill = others.size > 0;
  const mayUseFirst = siteRoleOf(first.routes.config) !== 'drill' || others.size === 0;
  if (open === undefined && mayUseFirst) return first;
  first.close();
  if (open === undefined) return onlyDrill(first.clusterId, [...others]);
  return start(new ClientCore(ports, { ...options, clusterId: open.clusterId }));
}

function onlyDrill(clusterId: string, others: readonly string[]): ClientFailure {
  return failure(
    'unavailable',
    `no cluster is open (cluster ${clusterId}: a drill, which has not taken over; no primary at ${formatList(others)}): ` +
      'check the primary. To use the drill cluster, give its ID',
    'not-applied',
    { reason: 'standby' },
  );
}

/** Whether a later attempt can succeed with the same settings. */
function isTemporary({ code, details }: ClientFailure): boolean {
  if (details.role !== undefined || details.reason === 'several-primaries') return true;
  return code === 'unavailable';
}

/** The first store of a starting cluster accepts connections before there is a quorum. */
async function requireServing(found: Connected, limitMs: number): Promise<Connected> {
  if ('code' in found) return found;
  const failed = found.closure.first ?? (await readFirstShard(found, limitMs));
  if (failed === undefined) return found;
  const { message, details } = found.closure.first ?? failed;
  found.close();
  return failure('unavailable', message, 'not-applied', details);
}

/** Repeats the attempts until a cluster serves reads, or the connect timeout has passed. */
export async function awaitCluster(ports: ClientPorts, options: ClientOptions): Promise<Connected> {
  const { clock, timers, random } = ports;
  const timeoutMs = settingsOf(options).connectTimeoutMs;
  const deadlineMs = clock.monoMs() + timeoutMs;
  const timeLeft = (): number => Math.max(0, Math.floor(deadlineMs - clock.monoMs()));
  let last: ClientFailure | undefined;
  for (
    let delayMs = RETRY_MIN_MS;
    last === undefined || timeLeft() > 1;
    delayMs = Math.min(2 * delayMs, RETRY_MAX_MS)
  ) {
    const connectTimeoutMs = Math.min(ATTEMPT_MS, timeLeft() + 1);
    const found = await requireServing(
      await findCluster(ports, { ...options, connectTimeoutMs }),
      timeLeft() + 1,
    );
    if (!('code' in found) || !isTemporary(found)) return found;
    // An attempt that the deadline has interrupted says less than the previous one.
    if (last === undefined || timeLeft() > 1) last = found;
    const pauseMs = Math.min(timeLeft(), delayMs - random.below(delayMs / 2));
    // `sleep` needs a client, and there is none yet.
    await new Promise<void>((resolve) => timers.set(pauseMs, resolve));
  }
  return { ...last, message: `after ${timeoutMs} ms, ${last.message}` };
}
