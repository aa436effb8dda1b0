import { formatList, type StoreId } from '@flotilla/base';
import { type ClusterConfig, recoveryCount } from '@flotilla/wire';

/** The stores that bootstrapped a cluster, and those that it has now. */
export interface ClusterStores {
  readonly founders: readonly StoreId[];
  readonly members: readonly StoreId[];
}

export function storesOf({ controller, stores }: ClusterConfig): ClusterStores {
  return {
    founders: controller.founders.map(({ storeId }) => storeId),
    members: stores.map(({ storeId }) => storeId),
  };
}

/**
 * Says why a cluster is not the one that `--bootstrap` describes, if it is not. The list may name founders that have left,
 * and stores that were added. A recovery replaces the founders in the config, so a recovered cluster matches every list.
 */
export function otherFounders(
  bootstrap: readonly StoreId[],
  clusterId: string,
  { founders, members }: ClusterStores,
): string | undefined {
  const unknown = bootstrap.filter((storeId) => !founders.includes(storeId) && !members.includes(storeId));
  if (unknown.length === 0 || recoveryCount(clusterId) > 0) return undefined;
  return `cluster ${clusterId} was bootstrapped by ${formatList(founders)}, but --bootstrap also names ${formatList(unknown)}`;
}
