import type { StoreId } from '@flotilla/base';
import type { StoreRecord } from '@flotilla/wire';

interface Processes {
  readonly first: StoreId;
  /** The value of `--processes`; 1 for a store that runs alone. */
  readonly count: number;
  readonly ids: readonly StoreId[];
}

/** Recognizes the stores that one `flotilla store --processes` runs by their derived IDs and ports (docs/internals/placement.md). */
export function processesOf(stores: readonly StoreRecord[], storeId: StoreId): Processes {
  for (const first of [storeId.replace(/\.\d+$/, ''), storeId]) {
    const address = stores.find((store) => store.storeId === first)?.address;
    const numberOf = (id: StoreId): number => Number(id.slice(first.length + 1));
    const addressOf = (id: StoreId): string | undefined =>
      address?.replace(/\d+$/, (port) => `${Number(port) + numberOf(id) - 1}`);
    const others = stores
      .filter((store) => store.storeId.startsWith(`${first}.`) && store.address === addressOf(store.storeId))
      .map((store) => store.storeId);
    const ids = [first, ...others];
    if (ids.includes(storeId)) return { first, count: Math.max(1, ...others.map(numberOf)), ids };
  }
  return { first: storeId, count: 1, ids: [storeId] };
}
