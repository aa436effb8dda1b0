import { must, placementOf, type StoreId } from '@flotilla/base';
import type { ClusterConfig, GroupRecord } from './config.ts';

interface Leadership {
  readonly gid: number;
  readonly eligible: readonly StoreId[];
}

/** The leaderships of one store. */
type Store = Set<Leadership>;

/** Returns the preferred leader of each group, by gid. It depends only on the config, so stores and clients agree. */
export function preferredLeaders(config: ClusterConfig): ReadonlyMap<number, StoreId> {
  const led = new Map<StoreId, Store>();
  for (const { storeId, draining } of config.stores) if (!draining) led.set(storeId, new Set());
  const eligibleOf = ({ gid, replicas, change }: GroupRecord): StoreId[] => {
    const staying = replicas.flatMap(({ storeId, raftId }) =>
      led.has(storeId) && raftId !== change?.remove ? storeId : [],
    );
    const inRegion = staying.filter((storeId) => isInLeaderRegion(config, gid, storeId));
    return inRegion.length > 0 ? inRegion : staying;
  };
  const floors = new Map<Store, number>();
  for (const group of config.groups) assign(led, floors, { gid: group.gid, eligible: eligibleOf(group) });
  const leaders = new Map(
    [...led].flatMap(([storeId, own]) => [...own].map(({ gid }) => [gid, storeId] as const)),
  );
  // The controller has little work, so it displaces no data group.
  const load = (storeId: StoreId): number => led.get(storeId)?.size ?? 0;
  const [least] = eligibleOf(config.controller).sort((left, right) => load(left) - load(right));
  return least === undefined ? leaders : leaders.set(0, least);
}

/** True for every store if the group's policy names no leader region. */
export function isInLeaderRegion(
  { extensions, stores }: ClusterConfig,
  gid: number,
  storeId: StoreId,
): boolean {
  const { leaderRegion } = placementOf(extensions?.placements, gid);
  return (
    leaderRegion === undefined ||
    stores.some((store) => store.storeId === storeId && store.region === leaderRegion)
  );
}

/**
 * Adds a leadership along an augmenting path: it finds the least loaded store to which a chain of reassignments leads. This keeps
 * the assignment as even as the replicas allow.
 *
 * `floors` has the least load that earlier searches could reach from each store. That load never falls, so a search skips the
 * stores that cannot improve its result.
 */
function assign(led: ReadonlyMap<StoreId, Store>, floors: Map<Store, number>, added: Leadership): void {
  const reached = new Map<Store, { readonly takes: Leadership; readonly from: Store | undefined }>();
  const offer = (takes: Leadership, from?: Store): void => {
    for (const storeId of takes.eligible) {
      const store = led.get(storeId);
      if (store !== undefined && !reached.has(store)) reached.set(store, { takes, from });
    }
  };
  let best: Store | undefined;
  offer(added);
  for (const store of reached.keys()) {
    if (best === undefined || store.size < best.size) best = store;
    if ((floors.get(store) ?? 0) < best.size) for (const leadership of store) offer(leadership, store);
  }
  for (const store of reached.keys()) floors.set(store, Math.max(floors.get(store) ?? 0, best?.size ?? 0));
  for (let store = best; store !== undefined;) {
    const { takes, from } = must(reached.get(store), 'a store on the path');
    store.add(takes);
    from?.delete(takes);
    store = from;
  }
}
