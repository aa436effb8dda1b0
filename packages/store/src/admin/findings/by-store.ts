import type { StoreId } from '@flotilla/base';
import type { GroupStatus } from '@flotilla/wire';
import type { LinkReport } from '../status/vitals.ts';
import type { FindingContext } from './context.ts';

/** Indexes by store. A search of all groups or links for each store would stall a store of a large cluster. */

export interface IncomingLink {
  readonly from: StoreId;
  readonly link: LinkReport;
}

/** For each store without a report, the links that the other stores have to it. */
export function linksToSilentStores({
  config,
  reports,
}: FindingContext): ReadonlyMap<StoreId, readonly IncomingLink[]> {
  const found = new Map<StoreId, IncomingLink[]>();
  for (const { storeId } of config.stores) if (!reports.has(storeId)) found.set(storeId, []);
  if (found.size === 0) return found;
  for (const [from, { vitals }] of reports) {
    for (const link of vitals.links) found.get(link.storeId)?.push({ from, link });
  }
  return found;
}

/** For each store, the groups that have one of `replicasOf` there. By default, every kind of replica counts. */
export function groupsByStore(
  groups: readonly GroupStatus[],
  replicasOf: (group: GroupStatus) => GroupStatus['replicas'] = everyReplica,
): ReadonlyMap<StoreId, readonly GroupStatus[]> {
  const found = new Map<StoreId, GroupStatus[]>();
  for (const group of groups) {
    for (const { storeId } of replicasOf(group)) {
      const held = found.get(storeId);
      if (held === undefined) found.set(storeId, [group]);
      else if (held.at(-1) !== group) held.push(group);
    }
  }
  return found;
}

function everyReplica({ replicas, learners = [], incoming }: GroupStatus): GroupStatus['replicas'] {
  return replicas.concat(learners, incoming ?? []);
}
