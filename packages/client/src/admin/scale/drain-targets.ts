import {
  chooseStore,
  formatList,
  IncomingData,
  must,
  placementOf,
  quorumDomain,
  type StoreLocation,
  sharesNodes,
} from '@flotilla/base';
import { bestReceivers, type KnownStore, knownStores } from '@flotilla/base/internal/store-choice';
import type { ClusterConfig, GroupRecord, MembersResult, ReplicaPlace } from '@flotilla/wire';
import type { RefusedError } from '../../errors.ts';
import { groupName, idsOf, refusal, type ScaleStatus, votersAhead } from './goal.ts';

/** Chooses the stores that receive the voters of a drain where the controller cannot. It knows no sizes, and only the nodes that stores have registered (docs/internals/placement.md). */

export interface DrainTarget {
  readonly gid: number;
  /** The voters in the end. The new ones are in the order in which the group must add them. */
  readonly stores: readonly string[];
  readonly replacements: MembersResult['replicas'];
}

/** Returns no target unless stores are short of space, or share nodes that the config lacks. Throws `RefusedError`. */
export function drainTargets(
  config: ClusterConfig,
  status: ScaleStatus,
  drained: readonly string[],
): DrainTarget[] {
  const stores = new Map(knownStores(config, status.stores).map((store) => [store.storeId, store]));
  const storeOf = (storeId: string): KnownStore => must(stores.get(storeId), 'the store of a voter');
  const stays = ({ storeId, draining }: KnownStore): boolean => !draining && !drained.includes(storeId);
  const candidates = [...stores.values()].filter(stays);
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
  const hasSharedNodes = sharesUnregisteredNodes(config, [...stores.values()]);
  // The cluster refuses the target of a group without a quorum. Only shared nodes justify refusing the drain for that.
  const moving = movingGroups(config, drained).filter(
    (group) => hasSharedNodes || 2 * unavailableOf(group).length < group.replicas.length,
  );
  const totalBytes = moving.reduce((sum, group) => sum + bytesOf(group), 0);
  if (!hasSharedNodes && candidates.every((store) => incoming.hasRoom(store, totalBytes))) return [];
  return moving.flatMap((group) => {
    const policy = placementOf(config.extensions?.placements, group.gid);
    if (!takesTarget(config, group, (storeId) => !stays(storeOf(storeId)))) return [];
    const hasRoom = (store: KnownStore): boolean => incoming.hasRoom(store, bytesOf(group));
    // The cluster refuses a target on a store that is down.
    const isFit = (store: KnownStore): boolean => store.isUp && hasRoom(store);
    let voters = intendedVoters(config, group).map(storeOf);
    for (const from of voters.filter((store) => !stays(store))) {
      const staying = voters.filter(stays);
      const [to] = bestReceivers({ policy, voters }, from.storeId, candidates, isFit, staying);
      const refuse = (reason: string, why: string): RefusedError =>
        refusal(reason, `${groupName(group.gid)} cannot leave store ${from.storeId}, because ${why}`);
      if (candidates.length === staying.length)
        throw refuse('too-few-stores', 'too few stores would remain: start another one first');
      if (to === undefined)
        throw refuse('placement-violated', 'its placement policy allows no other: see flotilla placement');
      if (!hasRoom(to))
        throw refuse('disk-space', `${incoming.noRoomText(to, bytesOf(group))}: add disk space or a store`);
      to.replicas++;
      incoming.add(to, bytesOf(group));
      voters = voters.with(voters.indexOf(from), to);
    }
    const unavailable = unavailableOf(group);
    const inRemovalOrder = (ids: readonly string[]): KnownStore[] =>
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
  if (names.length === 0 || !sharesUnregisteredNodes(config, stores)) return [];
  return [
    `the new stores of ${formatList(names)} are chosen without regard to nodes: run flotilla scale after the drain to separate the voters`,
  ];
}

function sharesUnregisteredNodes(config: ClusterConfig, stores: readonly StoreLocation[]): boolean {
  const registered = new Map(config.stores.map(({ storeId, node }) => [storeId, node]));
  return sharesNodes(stores) && stores.some(({ storeId, node }) => node && node !== registered.get(storeId));
}

function movingGroups(config: ClusterConfig, drained: readonly string[]): GroupRecord[] {
  return [config.controller, ...config.groups].filter(
    (group) =>
      intendedVoters(config, group).some((storeId) => drained.includes(storeId)) &&
      2 * group.replicas.filter((place) => isLost(config, place)).length < group.replicas.length,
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
function hasUnsafeStep(current: readonly KnownStore[], wanted: readonly KnownStore[]): boolean {
  const isUnsafe = (voters: readonly KnownStore[]): boolean => quorumDomain(voters)?.level === 'node';
  if (isUnsafe(current) || isUnsafe(wanted)) return false;
  const kept = current.filter((store) => wanted.includes(store));
  const removed = current.filter((store) => !kept.includes(store));
  const added = wanted.filter((store) => !kept.includes(store));
  return removed.some((_, done) => isUnsafe([...kept, ...added.slice(0, done), ...removed.slice(done)]));
}

/** Pairs the old and the new voters so that the steps between them share as few nodes as possible. */
function inSafeOrder(
  gid: number,
  current: readonly KnownStore[],
  wanted: readonly KnownStore[],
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
