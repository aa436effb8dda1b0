import { formatList, must, placementOf, planPlacement, sameGroup } from '@flotilla/base';
import {
  type ClusterConfig,
  CONFIG_SUMMARIES_MAX,
  type ConfigSummary,
  type GroupRecord,
  recoveryCount,
} from '@flotilla/wire';
import { allowedVoters, groupsLackingVoters, RECOVERY_AUTHOR } from '@flotilla/wire/internal/redundancy';
import type { CallOptions } from '../../promise-operations.ts';
import { groupName, idsOf, type ScaleStatus, storesOf } from './goal.ts';
import type { ScaleTarget } from './steps.ts';

/** Voters are added first. Spreading single replicas would make the loss of any disk a loss of data. */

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

export interface ConfigHistory {
  config(number: number | undefined, call: CallOptions): Promise<ClusterConfig>;
  configs(
    from: number,
    limit: number,
    call: CallOptions,
  ): Promise<{ readonly configs: readonly ConfigSummary[] }>;
}

/** Returns the config that precedes the last recovery. There is none if no replica of the controller survived it. */
export async function configBeforeRecovery(
  history: ConfigHistory,
  clusterId: string,
  call: CallOptions = {},
): Promise<ClusterConfig | undefined> {
  if (recoveryCount(clusterId) === 0) return undefined;
  let hasSeenRecovery = false;
  for (let last = (await history.config(undefined, call)).number; last > 0; last -= CONFIG_SUMMARIES_MAX) {
    const count = Math.min(last, CONFIG_SUMMARIES_MAX);
    const { configs } = await history.configs(last - count + 1, count, call);
    for (const { number, author } of configs.toReversed()) {
      if (author === RECOVERY_AUTHOR) hasSeenRecovery = true;
      else if (hasSeenRecovery) return history.config(number, call);
    }
  }
  return undefined;
}

function formerVoters(group: GroupRecord, former: ClusterConfig | undefined): number {
  const record = group.gid === 0 ? former?.controller : former?.groups.find((each) => sameGroup(each, group));
  return record?.replicas.length ?? 0;
}

/** Names the groups that have fewer voters than before the recovery; empty if there are none. */
export function fewerVotersNotes(
  { controller, groups }: ClusterConfig,
  former: ClusterConfig | undefined,
): string[] {
  const counts = [controller, ...groups].flatMap((group) => {
    const [now, before] = [group.replicas.length, formerVoters(group, former)];
    return now < before && !group.leaving ? `${groupName(group.gid)} has ${now} of ${before}` : [];
  });
  if (counts.length === 0) return [];
  return [
    `there are fewer replicas than before the recovery (${formatList(counts)}): add them with flotilla replicas`,
  ];
}

/** Gives each group that lacks voters three, or as many as it had before a recovery, as far as the wanted stores allow. */
export function planMissingVoters(
  config: ClusterConfig,
  status: ScaleStatus,
  target: ScaleTarget,
): VoterPlan {
  const wanted = [...storesOf(config, status, target).values()].filter(({ isWanted }) => isWanted);
  const lacking = groupsLackingVoters(status.clusterId ?? '', config, wanted);
  if (lacking.length === 0) return { steps: [], bytes: 0, after: config };
  const membersOf = ({ replicas }: GroupRecord) =>
    wanted.filter(({ storeId }) => idsOf(replicas).includes(storeId));
  for (const store of config.groups.flatMap(membersOf)) store.replicas++;
  let bytes = 0;
  const steps = lacking.map((group): VoterStep => {
    const { gid } = group;
    const policy = placementOf(config.extensions?.placements, gid);
    const members = membersOf(group);
    const allowed = allowedVoters(config, gid, wanted);
    const chosen =
      planPlacement(policy, members, wanted, Math.max(allowed, formerVoters(group, status.beforeRecovery))) ??
      must(planPlacement(policy, members, wanted, allowed), 'the voters that the policy allows');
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
