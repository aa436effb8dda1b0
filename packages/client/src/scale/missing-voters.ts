import { placementOf, planPlacement, plural } from '@flotilla/base';
import type { ClusterConfig, GroupRecord } from '@flotilla/wire';
import { groupsReducedByRecovery, REDUNDANT_VOTERS } from '@flotilla/wire/internal/redundancy';
import { idsOf, policyRefusal, refusal, type ScaleStatus, storesOf } from './goal.ts';
import type { ScaleTarget } from './steps.ts';

/** After a recovery, voters are added first. Spreading single replicas would make the loss of any disk a loss of data. */

/** Not a `ScaleStep`, because programs switch over the released kinds of steps. */
export interface VoterStep {
  readonly kind: 'setReplicas';
  readonly gid: number;
  readonly stores: readonly string[];
}

interface VoterPlan {
  readonly steps: readonly VoterStep[];
  readonly bytes: number;
  /** The config after the steps, from which the rest is planned. */
  readonly after: ClusterConfig;
}

/** Whether `scale` would add voters. */
export function lacksVoters(clusterId: string, config: ClusterConfig): boolean {
  return groupsReducedByRecovery(clusterId, config).length > 0;
}

/** Throws `RefusedError` if the wanted stores cannot hold the voters. */
export function planMissingVoters(
  config: ClusterConfig,
  status: ScaleStatus,
  target: ScaleTarget,
): VoterPlan {
  const reduced = groupsReducedByRecovery(status.clusterId ?? '', config);
  if (reduced.length === 0) return { steps: [], bytes: 0, after: config };
  const wanted = [...storesOf(config, status, target).values()].filter(({ isWanted }) => isWanted);
  if (wanted.length < REDUNDANT_VOTERS) {
    throw refusal(
      'too-few-stores',
      `the groups need ${REDUNDANT_VOTERS} replicas again after the recovery, but only ${plural(wanted.length, 'store')} would be used: start more stores`,
    );
  }
  const membersOf = ({ replicas }: GroupRecord) =>
    wanted.filter(({ storeId }) => idsOf(replicas).includes(storeId));
  for (const store of config.groups.flatMap(membersOf)) store.replicas++;
  let bytes = 0;
  const steps = reduced.map((group): VoterStep => {
    const { gid } = group;
    const policy = placementOf(config.extensions?.placements, gid);
    const members = membersOf(group);
    const chosen = planPlacement(policy, members, wanted, REDUNDANT_VOTERS);
    if (chosen === undefined) throw policyRefusal({ gid, policy }, wanted);
    const added = wanted.filter((store) => chosen.includes(store) && !members.includes(store));
    if (gid !== 0) for (const store of added) store.replicas++;
    bytes += added.length * (status.groups.find((each) => each.gid === gid)?.bytes ?? 0);
    return { kind: 'setReplicas', gid, stores: idsOf(chosen) };
  });
  const withVoters = (group: GroupRecord): GroupRecord => {
    const stores = steps.find(({ gid }) => gid === group.gid)?.stores;
    const replicas = stores?.map((storeId, at) => ({ storeId, storeIncarnation: '', raftId: at + 1 }));
    return replicas === undefined ? group : { ...group, replicas, change: undefined };
  };
  const after = {
    ...config,
    controller: withVoters(config.controller),
    groups: config.groups.map(withVoters),
  };
  return { steps, bytes, after };
}
