import type { ClusterConfig, ClusterPolicy } from '@flotilla/wire';
import type { CompactCommand } from './command.ts';
import { type Decision, refused, unchanged } from './decision.ts';

export function allowsAutoCompaction({ autoCompact = false, maintenance = false }: ClusterPolicy): boolean {
  return autoCompact && !maintenance;
}

/** Records a compaction, unless another one has started since the leader found the previous one to be over. */
export function compact(config: ClusterConfig, command: CompactCommand): Decision {
  const { store, addressVersion, after, usage } = command;
  if (!config.stores.some(({ storeId }) => storeId === store))
    return refused('unknown-store', `there is no store ${store}: see flotilla status`);
  if (after !== (config.extensions?.compaction?.id ?? 0))
    return refused('compaction-running', 'another compaction has just started: try again', 'backoff');
  if (usage !== undefined && !allowsAutoCompaction(config.policy))
    return unchanged('the policy does not allow automatic compaction');
  const action = `compact the state file of store ${store}`;
  const cause =
    usage === undefined
      ? action
      : `${action}: ${mebibytes(usage.freeBytes)} of its ${mebibytes(usage.fileBytes)} MiB were free`;
  const compaction = { id: config.number + 1, storeId: store, addressVersion };
  return { kind: 'changed', cause, message: cause, extensions: { compaction } };
}

function mebibytes(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}
