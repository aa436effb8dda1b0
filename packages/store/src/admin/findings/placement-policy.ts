import { formatPlacement, placementViolations, planPlacement, shell } from '@flotilla/base';
import { isUsable, type KnownStore, receivers } from '@flotilla/base/internal/store-choice';
import { blockedDrain, policyOf } from '@flotilla/controller';
import type { GroupRecord } from '@flotilla/wire';
import { type FindingContext, formatGroup } from './context.ts';
import { locatedStores, locatedVoters } from './located-stores.ts';

/** Finds groups that violate their placement policy, and drains that it blocks. */
export function findInPlacementPolicies(context: FindingContext): void {
  const { config, groups } = context;
  if (config.extensions?.placements === undefined) return;
  const stores = locatedStores(context);
  const located = locatedVoters(context, stores);
  const records = new Map([config.controller, ...config.groups].map((group) => [group.gid, group]));
  for (const { gid, leader, bytes = 0 } of groups) {
    const group = records.get(gid);
    if (group === undefined) continue;
    const voters = located.get(gid) ?? [];
    misplacedVoters(context, group, voters, stores, bytes);
    misplacedLeader(context, gid, leader, voters);
    if (!voters.every(isUsable)) waitingDrain(context, group);
  }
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
  if (violations.length === 0) return;
  const planned = planPlacement(policy, voters.filter(isUsable), receivers(stores, bytes), voters.length);
  let next = 'start a store where the policy needs one, or change the policy';
  let command = shell`flotilla placement ${gid}`;
  if (change !== undefined) next = 'wait for its membership change to finish';
  else if (planned !== undefined && placementViolations(policy, planned).length < violations.length) {
    const list = planned.map(({ storeId }) => storeId).sort();
    next = 'move its replicas';
    command = shell`flotilla replicas ${gid} --stores ${list.join(',')}`;
  }
  addProblem({
    severity: violations.every(({ rule }) => rule === 'leaderRegion') ? 'advice' : 'warning',
    what: `${formatGroup(gid)} violates its placement policy`,
    evidence: `${violations.map(({ reason }) => reason).join('; ')}. Policy: ${formatPlacement(policy)}`,
    next,
    command,
  });
}

function misplacedLeader(
  { config, addProblem }: FindingContext,
  gid: number,
  leader: string,
  voters: readonly KnownStore[],
): void {
  const { leaderRegion } = policyOf(config, gid);
  if (leaderRegion === undefined || leader === '') return;
  const inside = voters.filter(({ region }) => region === leaderRegion);
  const target = inside.find(isUsable);
  if (target === undefined || inside.some(({ storeId }) => storeId === leader)) return;
  addProblem({
    severity: 'advice',
    what: `${formatGroup(gid)} is led from outside its leader region, ${leaderRegion}`,
    evidence: `its leader is ${leader}`,
    next: `wait until ${target.storeId} has caught up and takes over, or transfer the leadership now`,
    command: shell`flotilla transfer-leader ${gid} ${target.storeId}`,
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
