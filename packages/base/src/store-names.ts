import type { StoreLocation } from './failure-domains.ts';
import type { StoreId } from './ids.ts';

/** Marks the name of a node. No store ID contains a colon. */
export const NODE_PREFIX = 'node:';

/** Returns the store with this ID, or else the stores of the node with this name. The list is empty if there is neither. */
export function storesNamed(name: string, stores: readonly StoreLocation[]): StoreId[] {
  if (stores.some(({ storeId }) => storeId === name)) return [name];
  const wanted = name.startsWith(NODE_PREFIX) ? name.slice(NODE_PREFIX.length) : name;
  return stores.filter(({ node }) => wanted !== '' && node === wanted).map(({ storeId }) => storeId);
}
