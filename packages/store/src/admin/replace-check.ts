import type { StoreId } from '@flotilla/base';
import { groupOf, type Replacement } from '@flotilla/controller';
import type { AdminParams, AdminReply, ClusterConfig, GroupRecord } from '@flotilla/wire';
import { formatGroup } from './findings/context.ts';
import { receiverProblem, type StoreStates, unavailableMembers } from './replicas-check.ts';
import { failure } from './replies.ts';
import type { StoreReport } from './status/report.ts';

/**
 * Returns the reason to reject a replacement given the stores' current state, or undefined. The controller
 * sees only its config and cannot know which stores are up, so this check runs first.
 */
export function replaceProblem(
  config: ClusterConfig,
  reports: ReadonlyMap<StoreId, StoreReport>,
  isConnected: (storeId: StoreId) => boolean,
  { gid, from, to }: AdminParams['replace'],
): AdminReply | undefined {
  const group = groupOf(config, gid);
  // The controller itself reports unknown names and completed replacements.
  const isMember = group?.replicas.some((place) => place.storeId === from) === true;
  if (!isMember || !config.stores.some((store) => store.storeId === to)) return undefined;
  const name = formatGroup(gid);
  const problem = receiverProblem(config, group, [to], { reports, isConnected });
  if (problem !== undefined) return problem;
  const unavailable = unavailableMembers(group, { reports, isConnected });
  const isHealthy = (storeId: StoreId): boolean => !unavailable.includes(storeId);
  const others = group.replicas.map((place) => place.storeId).filter((id) => id !== from);
  const lost = others.filter((id) => !isHealthy(id));
  if (from === to) {
    if (isHealthy(from) || isPendingCreation(config, group, reports.get(from))) {
      const [code, state] = isHealthy(from)
        ? ['replica-sound', 'healthy']
        : ['replica-pending', 'not created yet'];
      return failure(
        code,
        `the replica of ${name} on ${from} is ${state}: only a corrupt replica can be replaced in place. Name another store`,
      );
    }
    // The old replica is deleted before the copy starts, and it may hold the only remaining data.
    if (2 * (others.length - lost.length) > group.replicas.length) return undefined;
    const rest =
      lost.length === 0 ? 'has no other replica' : `has no healthy replica on ${lost.join(', ')} either`;
    return failure(
      'quorum-endangered',
      `${name} ${rest}, so a new replica could not be populated: keep the data directory of ${from}`,
    );
  }
  if (lost.length === 0 || !isHealthy(from)) return undefined;
  return failure(
    'quorum-endangered',
    `${name} has no healthy replica on ${lost.join(', ')} now, and needs the one on ${from}: start that store, or replace ` +
      `that replica first: flotilla replace ${gid} --from ${lost[0]} --to ${to}`,
  );
}

/**
 * Returns a warning if a drain sends replicas to a store that is down or full; otherwise empty. It is not an error,
 * because two permanently failed stores that are each other's target could then never be drained.
 */
export function receiverWarning(
  config: ClusterConfig,
  replacements: readonly Replacement[],
  states: StoreStates,
): string {
  for (const { gid, to } of replacements) {
    const group = groupOf(config, gid);
    if (group === undefined || receiverProblem(config, group, [to], states) === undefined) continue;
    const problem = states.reports.has(to)
      ? 'is short of disk space for the replicas assigned to it: add space'
      : 'does not answer, so replicas assigned to it will wait: start it';
    return `\nstore ${to} ${problem}, or place them elsewhere: flotilla drain ${to}`;
  }
  return '';
}

/**
 * Whether the store still has the right data directory but has not created the replica yet. That replica will
 * be healthy, and a healthy replica is never replaced in place, so the replacement would wait forever.
 */
function isPendingCreation(
  { stores }: ClusterConfig,
  group: GroupRecord,
  report: StoreReport | undefined,
): boolean {
  if (report === undefined) return false;
  const isThere = report.replicas.some(
    ({ gid, incarnation }) => gid === group.gid && incarnation === group.incarnation,
  );
  const place = group.replicas.find(({ storeId }) => storeId === report.storeId);
  const store = stores.find(({ storeId }) => storeId === report.storeId);
  return !isThere && place?.storeIncarnation === store?.incarnation;
}
