import { formatPlacement, placementViolations, planPlacement, shell } from '@flotilla/base';
import { isUsable, type KnownStore, receivers } from '@flotilla/base/internal/store-choice';
import { blockedDrain, policyOf } from '@flotilla/controller';
import type { GroupRecord } from '@flotilla/wire';
import { type FindingContext, formatGroup } from './context.ts';
import { findInLeaderRegions } from './leader-regions.ts';
import { locatedStores, locatedVoters } from './located-stores.ts';

/** Finds groups that violate their placement policy, and drains that it blocks. */
export function findInPlacementPolicies(context: FindingContext): void {
  const { config, groups } = context;
  if (config.extensions?.placements === undefined) return;
  const stores = locatedStores(context);
  const located = locatedVoters(context, stores);
  const records = new Map([config.controller, ...config.groups].map((group) => [group.gid, group]));
  for (const { gid, bytes = 0 } of groups) {
    const group = records.get(gid);
    if (group === undefined) continue;
    const voters = located.get(gid) ?? [];
    misplacedVoters(context, group, voters, stores, bytes);
    if (!voters.every(isUsable)) waitingDrain(context, group);
  }
  findInLeaderRegions(context, stores, located);
}

function misplacedVoters(
  { config, addProblem }: FindingContext,
  { gid, change }: GroupRecord,
  voters: readonly KnownStore[],
  stores: readonly KnownStore[],
  bytes: number,
): void {
  const policy = policyOf(config, gid);
  const violations = placementViolations(policy, voters);
  if (violations.every(({ rule }) => rule === 'leaderRegion')) return;
  const planned = planPlacement(policy, voters.filter(isUsable), receivers(stores, bytes), voters.length);
  let next = 'start a store where the policy needs one, or change the policy with flotilla placement';
  let command = '';
  if (change !== undefined) next = 'wait for its membership change to finish';
  else if (planned !== undefined && placementViolations(policy, planned).length < violations.length) {
    const list = planned.map(({ storeId }) => storeId).sort();
    next = 'move its replicas';
    command = shell`flotilla replicas ${gid} --stores ${list.join(',')}`;
  }
  addProblem({
    severity: 'warning',
    what: `${formatGroup(gid)} violates its placement policy`,
    evidence: `${violations.map(({ reason }) => reason).join('; ')}. Policy: ${formatPlacement(policy)}`,
    next,
    command,
  });
}

function waitingDrain({ config, addProblem }: FindingContext, group: GroupRecord): void {
  const storeId = group.change === undefined ? blockedDrain(config, group) : undefined;
  if (storeId === undefined) return;
  addProblem({
    severity: 'warning',
    what: `${formatGroup(group.gid)} cannot leave the draining store ${storeId}`,
    evidence: `no other store meets its placement policy: ${formatPlacement(policyOf(config, group.gid))}`,
    next: `start another store in the region and zone of ${storeId}, or stop the drain`,
    command: shell`flotilla drain ${storeId} --undo`,
  });
}
