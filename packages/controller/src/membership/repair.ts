import { encodeCause, type StoreId } from '@flotilla/base';
import { type ClusterConfig, type ClusterPolicy, features, provenFaulty } from '@flotilla/wire';
import { type Decision, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { placementProblem } from '../placement/constraints.ts';
import { formatMs } from '../text.ts';
import { nameOf } from './members.ts';
import { checkTarget, retarget } from './set-replicas.ts';
import { groupOf, intendedStores, targetOf } from './targets.ts';

/** Self-repair: moves a group's replica off a store that is down, or has a proof against it. */
export interface RepairCommand {
  readonly kind: 'repair';
  readonly gid: number;
  readonly from: StoreId;
  readonly to: StoreId;
  /** How long the leader has seen `from` down. */
  readonly downMs: number;
}

export const repairCommands: CommandSpecs<RepairCommand> = {
  repair: {
    since: features.selfRepair,
    read: field.all({ gid: field.groupId, from: field.storeId, to: field.storeId, downMs: field.count }),
    decide: ({ config }, command) => repair(config, command),
  },
};

/** How long a store must be down before its replicas are replaced; undefined while self-repair is off or suspended. */
export function repairDelayMs({
  replaceAfterMs = 0,
  maintenance = false,
}: ClusterPolicy): number | undefined {
  return replaceAfterMs === 0 || maintenance ? undefined : replaceAfterMs;
}

/**
 * Substitutes `to` for `from` among a group's stores. The leader has decided from its observations; the policy and the
 * group are checked again here, because they may have changed since.
 */
function repair(config: ClusterConfig, { gid, from, to, downMs }: RepairCommand): Decision {
  const delayMs = repairDelayMs(config.policy);
  const isFaulty = provenFaulty(config).some(({ storeId }) => storeId === from);
  if (delayMs === undefined || (downMs < delayMs && !isFaulty))
    return unchanged('the policy does not allow this repair');
  const group = groupOf(config, gid);
  const intended = group === undefined ? [] : intendedStores(config, group);
  if (group === undefined || !intended.includes(from)) return unchanged('this repair is no longer needed');
  const stores = intended.map((storeId) => (storeId === from ? to : storeId));
  const problem = placementProblem(config, gid, intended, stores);
  if (problem !== undefined) return unchanged(problem);
  const unavailable = [from, ...(targetOf(config, gid)?.removeFirst ?? [])];
  const removeFirst = group.replicas.map(({ storeId }) => storeId).filter((id) => unavailable.includes(id));
  const target = { gid, stores, removeFirst };
  const replacement = { from, to, group: nameOf(group) };
  const cause = encodeCause(
    isFaulty
      ? { kind: 'proofRepair', ...replacement }
      : { kind: 'selfRepair', ...replacement, duration: formatMs(downMs) },
  );
  return checkTarget(config, group, target) ?? retarget(config, group, target, cause, cause);
}
