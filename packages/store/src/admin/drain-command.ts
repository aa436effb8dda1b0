import { IncomingData, type StoreId } from '@flotilla/base';
import type { DrainCommand } from '@flotilla/controller';
import type { ClusterConfig } from '@flotilla/wire';
import { groupBytes, type StoreStates } from './replicas-check.ts';

/** Adds what apply cannot see: the stores that are down, lack room for one of the groups, or are drained next. */
export function drainCommand(
  config: ClusterConfig,
  reports: StoreStates['reports'],
  store: StoreId,
  together: readonly StoreId[] = [],
): DrainCommand {
  const held = config.groups.filter(({ replicas }) => replicas.some(({ storeId }) => storeId === store));
  const bytes = Math.max(0, ...held.map((group) => groupBytes(group, reports)));
  const unavailable = config.stores.flatMap(({ storeId, draining }) => {
    const vitals = reports.get(storeId)?.vitals;
    const isNext = !draining && storeId !== store && together.includes(storeId);
    return vitals && new IncomingData().hasRoom({ ...vitals, storeId }, bytes) && !isNext ? [] : storeId;
  });
  return { kind: 'drain', store, unavailable };
}
