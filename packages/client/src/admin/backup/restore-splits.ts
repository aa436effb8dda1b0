import { type ClusterConfig, RestorePhase } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { adminCall } from '../../calls/admin-call.ts';
import type { ClientCore } from '../../core/index.ts';
import { RefusedError } from '../../errors.ts';
import type { CallOptions } from '../../promise-operations.ts';
import { cancelOpenSplit, type SplitProgress } from '../splits/run-splits.ts';
import { openChange, openCreation, requestShards, waitForConfig } from './create-ranges.ts';
import { inspectShards } from './inspect-shards.ts';
import { continuesOrigins } from './origins.ts';
import type { RestoreSource } from './ports.ts';
import { type ShardState, withSteps } from './restore-steps.ts';
import {
  alreadyRestored,
  checkBackup,
  closeShard,
  isFinished,
  isOccupied,
  notEmpty,
  otherSplits,
  reopenShards,
  SMALL_STEPS_MAX,
} from './restore-target.ts';

/** Gives an empty cluster the shards of a backup (docs/internals/backups.md#creating-the-ranges-of-a-target). */

interface PrepareOptions extends CallOptions {
  readonly onProgress: (progress: Pick<SplitProgress, 'done' | 'total'>) => void;
  /** Called once the cluster is known to be suitable, before any change. It may be called again. */
  readonly beforeChanges?: () => Promise<void>;
}

interface PreparedShards {
  readonly config: ClusterConfig;
  /** Whether this call began the restore, by closing shard 0. */
  readonly hasBegun: boolean;
}

/** The restore raises the floors when it closes all shards of the backup. */
const NO_FLOORS = { revisionFloor: 0, timeFloor: 0 } as const;

/** Each round acts on the latest config and on the state of the shards, so it continues any interrupted run. */
export async function prepareShards(
  core: ClientCore,
  first: ClusterConfig,
  source: RestoreSource,
  { onProgress, beforeChanges, ...call }: PrepareOptions,
): Promise<PreparedShards> {
  const isHashed = source.origins === undefined;
  if (isHashed && first.shards.length === source.shardCount && openCreation(first) === undefined)
    return { config: first, hasBegun: false };
  let wasOpen: boolean | undefined;
  for (;;) {
    const config = await waitForConfig(core, call, openCreation);
    const states = await inspectShards(core, config, call);
    const isOpen = states[0]?.phase === RestorePhase.none;
    wasOpen ??= isOpen;
    if (hasLoaded(config, states, source)) return { config, hasBegun: false };
    await checkSuitable(core, config, states, source, call);
    await beforeChanges?.();
    const total = source.shardCount - config.shards.length;
    // After a change of the count, placed shards may have yet to move into their regions.
    const isSettled = isHashed ? openChange(config) === undefined : !isSplitting(config);
    if (total === 0 && !isOpen && isSettled) return { config, hasBegun: wasOpen };
    // A split would wait for its closed shard, and a doubling cannot be cancelled.
    if (isSplitting(config) && !isOpen)
      await (isHashed ? reopen(core, source, states, call) : cancelOpenSplit(core, call));
    if (openChange(config) !== undefined) await waitForConfig(core, call, openChange);
    else if ((await closeShards(core, config, states, source.backupId, call)) && total !== 0) {
      if (!isHashed) onProgress({ done: 0, total });
      await requestShards(core, config, source, call);
      await waitForConfig(core, call, openCreation);
      if (!isHashed) onProgress({ done: total, total });
    }
  }
}

function isSplitting({ extensions }: ClusterConfig): boolean {
  return (extensions?.split ?? extensions?.doubling) !== undefined;
}

function reopen(
  core: ClientCore,
  { backupId }: RestoreSource,
  states: readonly ShardState[],
  call: CallOptions,
): Promise<void> {
  return withSteps(core, backupId, core.routes, call, (steps) => reopenShards(steps, states));
}

/** A new shard starts in the group of its parent. A load also works if the shards stay there. */
export async function spreadShards(core: ClientCore, call: CallOptions): Promise<void> {
  await adminCall(
    core,
    'rebalance',
    { requestId: core.requestId(), plan: false, byWeight: true },
    call,
  ).catch((error: unknown) => {
    if (!(error instanceof RefusedError)) throw error;
  });
}

/** Whether an earlier run has begun to load, which it does only once all shards exist. Throws if the restore cannot continue. */
function hasLoaded(config: ClusterConfig, states: readonly ShardState[], source: RestoreSource): boolean {
  for (const state of states) checkBackup(state, source.backupId);
  if (states.every(isFinished) && (isSplitting(config) || states.length > source.shardCount))
    throw alreadyRestored(source.backupId, 'it has started to split its shards');
  return states.some(
    ({ phase, records }) => phase > RestorePhase.loading || (phase === RestorePhase.loading && records > 0),
  );
}

/** A client may write, or a shard may split, while the shards are being closed. They then reopen. */
async function checkSuitable(
  core: ClientCore,
  config: ClusterConfig,
  states: readonly ShardState[],
  source: RestoreSource,
  call: CallOptions,
): Promise<void> {
  const occupied = states.filter(isOccupied);
  if (occupied.length === 0 && continuesOrigins(source.origins ?? [], config.origins ?? [])) return;
  await reopen(core, source, states, call);
  throw occupied.length > 0 ? notEmpty(occupied) : otherSplits(source);
}

/** Returns whether all shards of the config are now closed. Shard 0 is first, so it decides between different backups. */
async function closeShards(
  core: ClientCore,
  config: ClusterConfig,
  states: readonly ShardState[],
  backupId: string,
  call: CallOptions,
): Promise<boolean> {
  return withSteps(core, backupId, shardMapOf(config), call, async (steps) => {
    let isClosed = true;
    for (const part of [states.slice(0, 1), states.slice(1, config.shards.length)]) {
      await steps.each(part, SMALL_STEPS_MAX, async (seen) => {
        const state = await closeShard(steps, seen, NO_FLOORS);
        checkBackup(state, backupId);
        isClosed &&= state.phase === RestorePhase.loading;
      });
      if (!isClosed) break;
    }
    return isClosed;
  });
}
