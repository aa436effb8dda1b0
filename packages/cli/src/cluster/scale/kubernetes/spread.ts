import { formatList } from '@flotilla/base';
import type { ClusterStatus } from '@flotilla/client';
import { CommandFailure } from '../../../framework/failure.ts';

/**
 * Throws if a group that survives the loss of any zone or node could not do so on the remaining stores.
 * The scheduler spreads all pods, but a StatefulSet removes its last ones wherever they run.
 */
export function checkSpread({ stores, groups }: ClusterStatus, remaining: readonly string[]): void {
  for (const level of ['zone', 'node'] as const) {
    const labels = new Map(stores.map((store) => [store.storeId, store[level]]));
    const domainsOf = (ids: readonly string[]): string[][] => [
      ...Map.groupBy(ids, (id) => labels.get(id) || `unknown ${id}`).values(),
    ];
    const left = domainsOf(remaining);
    const isWeakened = groups.some(
      ({ replicas }) =>
        replicas.length <= remaining.length &&
        canSpread(replicas.length, domainsOf(replicas.map(({ storeId }) => storeId))) &&
        !canSpread(replicas.length, left),
    );
    if (!isWeakened) continue;
    const [crowded = []] = left.sort((one, other) => other.length - one.length);
    throw new CommandFailure(
      `with ${remaining.length} stores, a quorum would depend on ${level} ${labels.get(crowded[0] ?? '')} ` +
        `(${formatList(crowded)}): keep more stores, or move one of these pods to another ${level}`,
    );
  }
}

/** Whether the voters fit on these stores with fewer than half of them in each domain. */
function canSpread(voters: number, domains: readonly (readonly string[])[]): boolean {
  const minority = Math.floor((voters - 1) / 2);
  return domains.reduce((sum, { length }) => sum + Math.min(length, minority), 0) >= voters;
}
