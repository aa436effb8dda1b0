import { type ClusterConfig, RestorePhase } from '@flotilla/wire';
import { adminCall, fetchConfig } from '../calls/admin-call.ts';
import type { ClientCore } from '../core/index.ts';
import { RefusedError } from '../errors.ts';
import type { CallOptions } from '../promise-operations.ts';
import { repeatSplits, type SplitOptions } from '../splits/run-splits.ts';
import { inspectShards } from './inspect-shards.ts';
import { continuesOrigins } from './origins.ts';
import type { RestoreSource } from './ports.ts';
import {
  alreadyRestored,
  checkBackup,
  isFinished,
  isOccupied,
  notEmpty,
  otherSplits,
} from './restore-target.ts';

/**
 * Gives an empty range cluster the shards of a backup, and returns its config. Splits cannot be undone, so it first checks that
 * the cluster is empty, and then calls `beforeSplits`.
 */
export async function prepareShards(
  core: ClientCore,
  config: ClusterConfig,
  source: RestoreSource,
  options: SplitOptions,
  beforeSplits?: () => Promise<void>,
): Promise<ClusterConfig> {
  const { backupId, origins } = source;
  if (origins === undefined) return config;
  const { onProgress: _, ...call } = options;
  const states = await inspectShards(core, config, call);
  for (const state of states) checkBackup(state, backupId);
  const isSplitting = config.extensions?.split !== undefined;
  if (states.every(isFinished) && (isSplitting || states.length > source.shardCount))
    throw alreadyRestored(backupId, 'it has started to split its shards');
  // An earlier run has made all splits before it closed a shard.
  if (states[0]?.phase !== RestorePhase.none) return config;
  if (states.some(isOccupied)) throw notEmpty(states.filter(isOccupied));
  if (!continuesOrigins(origins, config.origins ?? [])) throw otherSplits(source);
  await beforeSplits?.();
  await repeatSplits({ core }, origins, options);
  await spreadShards(core, call);
  return fetchConfig(core, call);
}

/** A new shard starts in the group of its parent. A load also works if the shards stay there. */
export async function spreadShards(core: ClientCore, call: CallOptions): Promise<void> {
  await adminCall(core, 'rebalance', { requestId: core.requestId(), plan: false }, call).catch(
    (error: unknown) => {
      if (!(error instanceof RefusedError)) throw error;
    },
  );
}
