import {
  bestReplacements,
  chooseStore,
  concentratesOnNode,
  formatList,
  IncomingData,
  must,
  type PlacementCandidate,
  type PlacementPolicy,
  placementOf,
  quorumDomain,
  type StoreDisk,
  type StoreLocation,
  sharesNodes,
} from '@flotilla/base';
import type { ClusterConfig, GroupRecord, MembersResult, ReplicaPlace } from '@flotilla/wire';
import type { RefusedError } from '../errors.ts';
import { groupName, idsOf, refusal, type ScaleStatus, votersAhead } from './goal.ts';

/** Chooses the stores that receive the voters of a drain. The controller knows neither nodes nor free space (decision 140). */

export interface DrainTarget {
  readonly gid: number;
  /** The voters in the end. The new ones are in the order in which the group must add them. */
  readonly stores: readonly string[];
  readonly replacements: MembersResult['replicas'];
}

interface DrainStore extends PlacementCandidate, StoreDisk {
  readonly isLeaving: boolean;
  readonly isUp: boolean;
  /** Grows as the plan proceeds. */
  replicas: number;
}

/** Returns no target if every choice of the controller is safe. Throws `RefusedError`. */
export function drainTargets(
  config: ClusterConfig,
  status: ScaleStatus,
  drained: readonly string[],
): DrainTarget[] {
  const stores = storesOf(config, status, drained);
  const storeOf = (storeId: string): DrainStore => must(stores.get(storeId), 'the store of a voter');
  const candidates = [...stores.values()].filter(({ isLeaving }) => !isLeaving);
  const reports = new Map(status.groups.map((group) => [group.gid, group]));
  const bytesOf = ({ gid }: GroupRecord): number => reports.get(gid)?.bytes ?? 0;
  const groups = [config.controller, ...config.groups];
  const incoming = new IncomingData();
  for (const group of groups) {
    for (const store of intendedVoters(config, group).map(storeOf)) {
      store.replicas++;
      if (!idsOf(group.replicas).includes(store.storeId)) incoming.add(store, bytesOf(group));
    }
  }
  const unavailableOf = ({ gid }: GroupRecord): string[] =>
    idsOf(reports.get(gid)?.replicas.filter(({ role }) => role === 'unknown') ?? []);
  const hasSharedNodes = sharesNodes([...stores.values()]);
  // The cluster refuses the target of a group without a quorum. Only shared nodes justify refusing the drain for that.
  const moving = movingGroups(config, drained).filter(
    (group) => hasSharedNodes || 2 * unavailableOf(group).length < group.replicas.length,
  );
  const totalBytes = moving.reduce((sum, group) => sum + bytesOf(group), 0);
  if (!hasSharedNodes && candidates.every((store) => fits(incoming, store, totalBytes))) return [];
  return moving.flatMap((group) => {
    if (!takesTarget(config, group, (storeId) => storeOf(storeId).isLeaving)) return [];
    const policy = placementOf(config.extensions?.placements, group.gid);
    let voters = intendedVoters(config, group).map(storeOf);
    for (const from of voters.filter(({ isLeaving }) => isLeaving)) {
      const to = receiverOf(
        { gid: group.gid, policy, voters, bytes: bytesOf(group) },
        from,
        candidates,
        incoming,
      );
      to.replicas++;
      incoming.add(to, bytesOf(group));
      voters = voters.with(voters.indexOf(from), to);
    }
    const unavailable = unavailableOf(group);
    const inRemovalOrder = (ids: readonly string[]): DrainStore[] =>
      ids
        .toSorted((left, right) => Number(unavailable.includes(right)) - Number(unavailable.includes(left)))
        .map(storeOf);
    const target = inSafeOrder(group.gid, inRemovalOrder(idsOf(group.replicas)), voters);
    if (group.change === undefined) return target;
    // The open change can take effect even if the new target cancels it.
    const changed = votersAhead({ ...group, change: { ...group.change, cancelling: false } });
    if (hasUnsafeStep(inRemovalOrder(changed), target.stores.map(storeOf))) throw changeOpen(config, group);
    return target;
  });
}

/** Names the groups that could not be given a target, if the controller's choice for them can be unsafe. */
export function unplannedNotes(
  config: ClusterConfig,
  stores: readonly StoreLocation[],
  drained: readonly string[],
  targets: readonly DrainTarget[],
): string[] {
  const names = movingGroups(config, drained)
    .filter(({ replicas }) => idsOf(replicas).some((storeId) => drained.includes(storeId)))
    .flatMap(({ gid }) => (targets.some((target) => target.gid === gid) ? [] : groupName(gid)));
  if (names.length === 0 || !sharesNodes(stores)) return [];
  return [
    `the new stores of ${formatList(names)} are chosen without regard to nodes: run flotilla scale after the drain to separate the voters`,
  ];
}

function movingGroups(config: ClusterConfig, drained: readonly string[]): GroupRecord[] {
  return [config.controller, ...config.groups].filter(
    (group) =>
      intendedVoters(config, group).some((storeId) => drained.includes(storeId)) &&
      2 * group.replicas.filter((place) => isLost(config, place)).length < group.replicas.length,
  );
}

function storesOf(
  config: ClusterConfig,
  status: ScaleStatus,
  drained: readonly string[],
): ReadonlyMap<string, DrainStore> {
  const reports = new Map(status.stores.map((store) => [store.storeId, store]));
  const remote = new Set(config.groups.flatMap(({ learners = [] }) => idsOf(learners)));
  return new Map(
    config.stores.map(({ storeId, zone, region, draining }) => {
      const { up: isUp = false, node, diskFreeBytes = 0, diskTotalBytes = 0 } = reports.get(storeId) ?? {};
      const isLeaving = draining || drained.includes(storeId);
      const load = { hasReadReplicas: remote.has(storeId), replicas: 0, diskFreeBytes, diskTotalBytes };
      return [storeId, { storeId, zone, region, node, isUp, isLeaving, ...load }];
    }),
  );
}

export function targetStores(
  { extensions }: ClusterConfig,
  { gid }: GroupRecord,
): readonly string[] | undefined {
  return extensions?.replicaTargets?.find((target) => target.gid === gid)?.stores;
}

function intendedVoters(config: ClusterConfig, group: GroupRecord): readonly string[] {
  return targetStores(config, group) ?? votersAhead(group);
}

function isLost({ stores }: ClusterConfig, place: ReplicaPlace): boolean {
  return stores.find(({ storeId }) => storeId === place.storeId)?.incarnation !== place.storeIncarnation;
}

/** The space of a store that did not answer is unknown. The controller's leader checks it before it accepts a target. */
function fits(incoming: IncomingData, store: DrainStore, bytes: number): boolean {
  return !store.isUp || incoming.hasRoom(store, bytes);
}

/** The controller accepts no first target during a change. Throws `RefusedError` if the drain must wait for that change. */
function takesTarget(
  config: ClusterConfig,
  group: GroupRecord,
  isLeaving: (storeId: string) => boolean,
): boolean {
  const { change, replicas } = group;
  if (change === undefined || targetStores(config, group) !== undefined) return true;
  // The drain only cancels the copy.
  if (!idsOf(replicas).some(isLeaving)) return false;
  // Nothing but a drain ends the rebuild of a lost replica on a store that has failed again.
  const isRebuild = replicas.some((place) => place.raftId === change.remove && isLost(config, place));
  if (isRebuild && isLeaving(change.add.storeId)) return false;
  throw changeOpen(config, group);
}

function changeOpen({ stores }: ClusterConfig, { gid, replicas }: GroupRecord): RefusedError {
  const draining = idsOf(stores.filter((store) => store.draining && idsOf(replicas).includes(store.storeId)));
  const command = draining.length === 0 ? `replace ${gid} --cancel` : `drain ${draining.join(' ')} --undo`;
  return refusal(
    'change-open',
    `${groupName(gid)} is replacing a replica: drain when that has finished, or end it with flotilla ${command}`,
  );
}

/** Whether a quorum would depend on one node only between these two sets of voters. */
function hasUnsafeStep(current: readonly DrainStore[], wanted: readonly DrainStore[]): boolean {
  const isUnsafe = (voters: readonly DrainStore[]): boolean => quorumDomain(voters)?.level === 'node';
  if (isUnsafe(current) || isUnsafe(wanted)) return false;
  const kept = current.filter((store) => wanted.includes(store));
  const removed = current.filter((store) => !kept.includes(store));
  const added = wanted.filter((store) => !kept.includes(store));
  return removed.some((_, done) => isUnsafe([...kept, ...added.slice(0, done), ...removed.slice(done)]));
}

interface MovingGroup {
  readonly gid: number;
  readonly policy: PlacementPolicy;
  readonly voters: readonly DrainStore[];
  readonly bytes: number;
}

/** A store that is full or down is no reason to put a quorum on one node, because replicas do not move back. */
function receiverOf(
  { gid, policy, voters, bytes }: MovingGroup,
  from: DrainStore,
  candidates: readonly DrainStore[],
  incoming: IncomingData,
): DrainStore {
  const staying = voters.filter(({ isLeaving }) => !isLeaving);
  const unused = candidates.filter((store) => !voters.includes(store));
  const allowed = bestReplacements(policy, voters, from.storeId, unused);
  const safe = preferring(allowed, (store) => !concentratesOnNode(store, staying, voters.length));
  const usable = preferring(
    preferring(safe, (store) => fits(incoming, store, bytes)),
    ({ isUp }) => isUp,
  );
  const to = chooseStore(usable, staying, voters.length);
  const what = `${groupName(gid)} cannot leave store ${from.storeId}`;
  if (to === undefined) {
    throw unused.length === 0
      ? refusal('too-few-stores', `${what}, because too few stores would remain: start another one first`)
      : refusal(
          'placement-violated',
          `${what}, because its placement policy allows no other: see flotilla placement`,
        );
  }
  if (fits(incoming, to, bytes)) return to;
  const why = incoming.noRoomText(to, bytes);
  throw refusal('disk-space', `${what}, because ${why}: add disk space or a store`);
}

function preferring(
  stores: readonly DrainStore[],
  isBetter: (store: DrainStore) => boolean,
): readonly DrainStore[] {
  return stores.some(isBetter) ? stores.filter(isBetter) : stores;
}

/** Pairs the old and the new voters so that the steps between them share as few nodes as possible. */
function inSafeOrder(
  gid: number,
  current: readonly DrainStore[],
  wanted: readonly DrainStore[],
): DrainTarget {
  const replacements: DrainTarget['replacements'][number][] = [];
  let voters = current;
  for (const from of current.filter((store) => !wanted.includes(store))) {
    voters = voters.filter((store) => store !== from);
    const to = chooseStore(wanted, voters);
    if (to === undefined) continue;
    voters = [...voters, to];
    replacements.push({ gid, from: from.storeId, to: to.storeId });
  }
  return { gid, stores: idsOf([...new Set([...voters, ...wanted])]), replacements };
}
