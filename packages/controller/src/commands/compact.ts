import { encodeCause, type StoreId } from '@flotilla/base';
import { type ClusterConfig, type ClusterPolicy, features } from '@flotilla/wire';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Tells a store to compact its state. */
export interface CompactCommand {
  readonly kind: 'compact';
  readonly store: StoreId;
  /** Identifies the store's current process. */
  readonly addressVersion: number;
  /** The ID of the latest compaction, which the leader has found to be over; 0 if there was none. */
  readonly after: number;
  /** The reason for an automatic compaction, which only a leader of version 0.2.0 proposes. */
  readonly usage: { readonly fileBytes: number; readonly freeBytes: number } | undefined;
}

export const compactCommands: CommandSpecs<CompactCommand> = {
  compact: {
    since: features.compaction,
    read: field.all({
      store: field.storeId,
      addressVersion: field.count,
      after: field.count,
      usage: field.optional(field.record({ fileBytes: field.count, freeBytes: field.count })),
    }),
    decide: ({ config }, command) => compact(config, command),
  },
};

export function allowsAutoCompaction({ autoCompact = false, maintenance = false }: ClusterPolicy): boolean {
  return autoCompact && !maintenance;
}

/** Records a compaction, unless another one has started since the leader found the previous one to be over. */
function compact(config: ClusterConfig, command: CompactCommand): Decision {
  const { store, addressVersion, after, usage } = command;
  if (!config.stores.some(({ storeId }) => storeId === store))
    return refused('unknown-store', `there is no store ${store}: see flotilla status`);
  if (after !== (config.extensions?.compaction?.id ?? 0))
    return refused('compaction-running', 'another compaction has just started: try again', 'backoff');
  if (usage !== undefined && !allowsAutoCompaction(config.policy))
    return unchanged('the policy does not allow automatic compaction');
  const cause =
    usage === undefined
      ? `compact the state file of store ${store}`
      : encodeCause({
          kind: 'autoCompaction',
          store,
          freeMiB: mebibytes(usage.freeBytes),
          fileMiB: mebibytes(usage.fileBytes),
        });
  const compaction = { id: config.number + 1, storeId: store, addressVersion };
  return { kind: 'changed', cause, message: cause, extensions: { compaction } };
}

function mebibytes(bytes: number): string {
  return String(Math.round(bytes / 2 ** 20));
}
