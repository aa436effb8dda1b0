import type { StoreId } from '@flotilla/base';
import type { ClusterConfig, GroupRecord, ReplicaPlace, StoreRecord } from '@flotilla/wire';

/**
 * Which replicas have to go, and where others take their place. This follows from a config alone, so it is looked at
 * with each new one, whatever made it: a store that drains, one that came back with a blank disk, or the end of
 * the change before.
 */

/** New replicas that one store is filled with at a time, for its disk's and its network's sake. */
const FILLING_PER_STORE_MAX = 2;

/** Rounds of replacements that are foreseen. Each costs a look at all groups, and a drain has hundreds of them. */
const ROUNDS_AHEAD_MAX = 16;

/** One replica that goes, and the store that gets another one for it. */
export interface Replacement {
  readonly gid: number;
  readonly from: StoreId;
  readonly to: StoreId;
}

type Groups = Pick<ClusterConfig, 'groups' | 'controller'>;

/** The groups with all changes of members that are due and have room; those that became senseless are cancelled. */
export function orderReplacements(config: ClusterConfig): Groups {
  const stores = storesOf(config);
  const isDue = (group: GroupRecord): boolean =>
    group.change === undefined
      ? group.replicas.some((place) => mustGo(stores, place)) && canDecide(stores, group)
      : !group.change.cancelling && mustGo(stores, group.change.add);
  // Nearly always: a config comes for each step of each move.
  if (!isDue(config.controller) && !config.groups.some(isDue)) return config;
  const crowd = new Crowd(config, stores);
  const order = (group: GroupRecord): GroupRecord => {
    if (!isDue(group)) return group;
    if (group.change !== undefined) return { ...group, change: { ...group.change, cancelling: true } };
    const gone = nextToGo(stores, group);
    const target = gone === undefined ? undefined : homeFor(config, group, gone, crowd);
    if (gone === undefined || target === undefined) return group;
    crowd.fill(target.storeId);
    return replaceIn(group, gone, target, config.number);
  };
  const controller = order(config.controller);
  return { controller, groups: config.groups.map(order) };
}

/** The group with a change under way; `id` is the number of the config that orders it. */
export function replaceIn(
  group: GroupRecord,
  gone: ReplicaPlace,
  target: StoreRecord,
  id: number,
): GroupRecord {
  const { nextRaftId } = group;
  const add = { raftId: nextRaftId, storeId: target.storeId, storeIncarnation: target.incarnation };
  return {
    ...group,
    nextRaftId: nextRaftId + 1,
    change: { id, add, remove: gone.raftId, cancelling: false },
  };
}

/** The group after its change took effect. */
export function replacedIn(group: GroupRecord): GroupRecord {
  const { change } = group;
  if (change === undefined) return group;
  const stay = group.replicas.filter((place) => place.raftId !== change.remove);
  return { ...group, replicas: [...stay, change.add], change: undefined };
}

/** The first that are going to be replaced, as far as the config of now tells; in the order in which it is due. */
export function replacementsAhead(config: ClusterConfig): readonly Replacement[] {
  const ahead: Replacement[] = [];
  const stores = storesOf(config);
  const goesOn = (group: GroupRecord): boolean => group.change !== undefined && canDecide(stores, group);
  let now = config;
  for (let round = 0; round < ROUNDS_AHEAD_MAX; round++) {
    const ordered = orderReplacements(now);
    const open = [ordered.controller, ...ordered.groups].filter(goesOn);
    if (open.length === 0) break;
    for (const { gid, replicas, change } of open) {
      const gone = replicas.find((place) => place.raftId === change?.remove);
      if (gone === undefined || change === undefined || change.cancelling) continue;
      ahead.push({ gid, from: gone.storeId, to: change.add.storeId });
    }
    const end = (group: GroupRecord): GroupRecord => {
      if (!goesOn(group)) return group;
      return group.change?.cancelling === true ? { ...group, change: undefined } : replacedIn(group);
    };
    now = { ...now, controller: end(ordered.controller), groups: ordered.groups.map(end) };
  }
  return ahead;
}

export function storesOf(config: ClusterConfig): ReadonlyMap<StoreId, StoreRecord> {
  return new Map(config.stores.map((store) => [store.storeId, store]));
}

/** A store that drains gives its replicas away. One with a blank disk has none of those that it had. */
function mustGo(stores: ReadonlyMap<StoreId, StoreRecord>, place: ReplicaPlace): boolean {
  return isLost(stores, place) || stores.get(place.storeId)?.draining === true;
}

export function isLost(stores: ReadonlyMap<StoreId, StoreRecord>, place: ReplicaPlace): boolean {
  return stores.get(place.storeId)?.incarnation !== place.storeIncarnation;
}

/**
 * False if most of its disks are lost: such a group changes nothing any more, its members included. Its change would
 * wait for ever, and keep others out of the store that it was to fill.
 */
export function canDecide(stores: ReadonlyMap<StoreId, StoreRecord>, { replicas }: GroupRecord): boolean {
  return replicas.filter((place) => !isLost(stores, place)).length * 2 > replicas.length;
}

/** What is lost comes first: it weakens the group. */
function nextToGo(
  stores: ReadonlyMap<StoreId, StoreRecord>,
  { replicas }: GroupRecord,
): ReplicaPlace | undefined {
  return replicas.find((place) => isLost(stores, place)) ?? replicas.find((place) => mustGo(stores, place));
}

/**
 * Where the new replica goes: the same store if that is to stay, since only its disk was lost; else one without a
 * replica of the group, in a zone of its own if there is one, where least is. Undefined if there is none, or if the
 * group has to wait until there is room.
 *
 * Who finds that store being filled takes the next one, unless that has its share already. Without the first, a store
 * that is down and holds least would keep all groups waiting; without the second, a new store would stay nearly empty.
 */
function homeFor(
  config: ClusterConfig,
  group: GroupRecord,
  gone: ReplicaPlace,
  crowd: Crowd,
): StoreRecord | undefined {
  const others = group.replicas.filter((place) => place !== gone).map((place) => place.storeId);
  const free = config.stores.filter((store) => !store.draining && !others.includes(store.storeId));
  const same = free.find((store) => store.storeId === gone.storeId);
  if (same !== undefined) return crowd.hasRoom(same.storeId) ? same : undefined;
  const zones = new Set(
    config.stores.filter((store) => others.includes(store.storeId)).map((store) => store.zone),
  );
  const rank = (store: StoreRecord): number => (zones.has(store.zone) ? 1 : 0);
  const order = (left: StoreRecord, right: StoreRecord): number =>
    rank(left) - rank(right) || crowd.on(left.storeId) - crowd.on(right.storeId);
  const [least, ...next] = free.sort(order);
  if (least === undefined || crowd.hasRoom(least.storeId)) return least;
  return next.find(
    (store) =>
      rank(store) === rank(least) && crowd.hasRoom(store.storeId) && crowd.on(store.storeId) < crowd.share,
  );
}

/** How many replicas the stores hold, those on their way included. */
class Crowd {
  readonly #replicas = new Map<StoreId, number>();
  readonly #filling = new Map<StoreId, number>();
  /** What each store that stays would hold if all held the same. */
  readonly share: number;

  constructor({ groups, controller }: Groups, stores: ReadonlyMap<StoreId, StoreRecord>) {
    const all = [controller, ...groups];
    const staying = [...stores.values()].filter((store) => !store.draining).length;
    this.share = all.reduce((sum, group) => sum + group.replicas.length, 0) / staying;
    for (const group of all) {
      for (const { storeId } of group.replicas) add(this.#replicas, storeId);
      if (group.change === undefined) continue;
      const { storeId } = group.change.add;
      add(this.#replicas, storeId);
      if (canDecide(stores, group)) add(this.#filling, storeId);
    }
  }

  on(storeId: StoreId): number {
    return this.#replicas.get(storeId) ?? 0;
  }

  /** False if the store is being filled enough. */
  hasRoom(storeId: StoreId): boolean {
    return (this.#filling.get(storeId) ?? 0) < FILLING_PER_STORE_MAX;
  }

  fill(storeId: StoreId): void {
    add(this.#replicas, storeId);
    add(this.#filling, storeId);
  }
}

function add(counts: Map<StoreId, number>, storeId: StoreId): void {
  counts.set(storeId, (counts.get(storeId) ?? 0) + 1);
}
