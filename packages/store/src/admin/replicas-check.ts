import { formatList, type StoreId, sharesNodes } from '@flotilla/base';
import type { AdminReply, ClusterConfig, GroupRecord } from '@flotilla/wire';
import { ClusterView } from '../background/cluster-view.ts';
import { obstacleTo } from '../background/obstacles.ts';
import { formatGroup } from './findings/context.ts';
import { failure } from './replies.ts';
import type { ReplicaReport, StoreReport } from './status/report.ts';

/** What the controller's leader knows about the stores. A connected store that did not report in time is only busy. */
export interface StoreStates {
  readonly reports: ReadonlyMap<StoreId, StoreReport>;
  readonly isConnected: (storeId: StoreId) => boolean;
}

/** Returns the stores of the members that are down, stopped or missing. */
export function unavailableMembers(group: GroupRecord, { reports, isConnected }: StoreStates): StoreId[] {
  return group.replicas
    .map(({ storeId }) => storeId)
    .filter((storeId) => {
      const report = reports.get(storeId);
      return report === undefined ? !isConnected(storeId) : !hasHealthyReplica(group, report);
    });
}

function hasHealthyReplica({ gid, incarnation }: GroupRecord, { replicas }: StoreReport): boolean {
  return replicas.find((each) => each.gid === gid && each.incarnation === incarnation)?.broken === '';
}

export function leaderReport(group: GroupRecord, reports: StoreStates['reports']): ReplicaReport | undefined {
  return group.replicas
    .flatMap(({ storeId }) => reports.get(storeId)?.replicas ?? [])
    .find(
      ({ gid, incarnation, role }) =>
        gid === group.gid && incarnation === group.incarnation && role === 'leader',
    );
}

/** The size of a group's keys and values; 0 without a leader. */
export function groupBytes(group: GroupRecord, reports: StoreStates['reports']): number {
  return (leaderReport(group, reports)?.serving ?? []).reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Returns the reason why one of these stores cannot receive a replica of the group now, or undefined. */
export function receiverProblem(
  config: ClusterConfig,
  group: GroupRecord,
  added: readonly StoreId[],
  states: StoreStates,
): AdminReply | undefined {
  const name = formatGroup(group.gid);
  const { reports, isConnected } = states;
  // The controller itself reports unknown stores.
  const known = config.stores.map(({ storeId }) => storeId).filter((storeId) => added.includes(storeId));
  const down = known.find((storeId) => !reports.has(storeId) && !isConnected(storeId));
  if (down !== undefined) {
    const what = `so it cannot receive a replica of ${name}`;
    return failure('store-down', `store ${down} does not answer, ${what}: start it first`);
  }
  const work = { kind: 'replicas', group, bytes: groupBytes(group, reports), added: known } as const;
  const obstacle = obstacleTo(work, new ClusterView(config, reports));
  return (
    obstacle &&
    failure(
      'store-full',
      `the disk is too full for a replica of ${name}: ${obstacle.text}. Free some space first`,
    )
  );
}

/** Returns the reason why the group cannot move to these stores now, or undefined. */
export function setReplicasProblem(
  config: ClusterConfig,
  group: GroupRecord,
  stores: readonly StoreId[],
  states: StoreStates,
): AdminReply | undefined {
  const name = formatGroup(group.gid);
  const added = stores.filter((storeId) => !group.replicas.some((place) => place.storeId === storeId));
  const problem = receiverProblem(config, group, added, states);
  if (problem !== undefined) return problem;
  const unavailable = unavailableMembers(group, states);
  if (2 * unavailable.length >= group.replicas.length) {
    const what = `${name} has no healthy replica on ${formatList(unavailable)}, and needs a quorum to change its members`;
    return failure('quorum-endangered', `${what}: see flotilla doctor`);
  }
  const kept = unavailable.filter((storeId) => stores.includes(storeId));
  if (kept.length === 0 || 2 * kept.length < stores.length) return undefined;
  const what = `${name} has no healthy replica on ${formatList(kept)}, so it would have no quorum on ${formatList(stores)}`;
  return failure('quorum-endangered', `${what}: repair that store first, or name other stores`);
}

/** Without its target, a group would continue a drain on stores that the controller chooses without regard to nodes. */
export function cancelProblem(config: ClusterConfig, group: GroupRecord): AdminReply | undefined {
  const hasTarget = config.extensions?.replicaTargets?.some(({ gid }) => gid === group.gid) === true;
  const draining = config.stores
    .filter((store) => store.draining && group.replicas.some(({ storeId }) => storeId === store.storeId))
    .map(({ storeId }) => storeId);
  if (!hasTarget || draining.length === 0) return undefined;
  if (!sharesNodes(config.stores)) return undefined;
  return failure(
    'store-draining',
    `${formatGroup(group.gid)} is moving because of a drain: stop that with flotilla drain ${draining.join(' ')} --undo, or choose other stores with flotilla replicas`,
  );
}
