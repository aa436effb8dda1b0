import { type ChangeResult, type ClusterConfig, CONFIG_SUMMARIES_MAX, limits } from '@flotilla/wire';
import { cancellationCause } from '@flotilla/wire/internal/extent';
import { type ShardOrigin, shardMapOf } from '@flotilla/wire/internal/shard-map';
import { adminCall, fetchConfig } from '../../calls/admin-call.ts';
import { sleep } from '../../calls/timer.ts';
import type { ClientCore } from '../../core/index.ts';
import { RefusedError } from '../../errors.ts';
import type { CallOptions } from '../../promise-operations.ts';
import { originsGoal, type SplitGoal } from './split-goals.ts';

/** The progress of `splitAt` or `spread`, counted in splits. */
export interface SplitProgress {
  readonly done: number;
  readonly total: number;
  /** The shard that splits now or next. */
  readonly shard: number;
  /** Says that its split is in progress, or what it waits for. */
  readonly message: string;
}

/** The options of `splitAt`. The timeout applies to each request, not to the whole call. */
export interface SplitOptions extends CallOptions {
  /** Called for each split, and about once a second. */
  readonly onProgress?: ((progress: SplitProgress) => void) | undefined;
}

/** The options of `spread`. */
export interface SpreadOptions extends SplitOptions {
  /** A power of two. */
  readonly shards: number;
}

/** The result of `splitAt` or `spread`. */
export interface SplitResult {
  /** False if the shards were already divided as requested. */
  readonly changed: boolean;
  /** A config that has the result. */
  readonly configNumber: number;
  /** The number of shards in that config. */
  readonly shardCount: number;
}

/** A refused request is repeated this often. The controller's leader starts no automatic split meanwhile. */
const REPEAT_MS = 1_000;
const TEMPORARY_REFUSALS: readonly string[] = ['split-open', 'moves-open'];

/**
 * Requests splits until the goal is reached. Each is derived from the latest config, so other splits may intervene. A split
 * that a move has cancelled is requested again.
 */
export async function runSplits(
  core: ClientCore,
  goal: SplitGoal,
  options: SplitOptions & { readonly ignoresCancellation?: boolean },
): Promise<SplitResult> {
  const { onProgress, ignoresCancellation, ...call } = options;
  let config = await fetchConfig(core, call);
  checkLayout(config);
  let total = 0;
  for (let step = goal(config); step !== undefined;) {
    const { shard, rule, remaining } = step;
    checkLimit(config, remaining);
    total = Math.max(total, remaining);
    const params = { requestId: core.requestId(), shard, depth: shardMapOf(config).depthOf(shard), rule };
    const answer = await adminCall(core, 'splitShard', params, call).catch((error: unknown) => {
      if (error instanceof RefusedError && TEMPORARY_REFUSALS.includes(error.reason)) return error;
      throw error;
    });
    const acceptedAt = answer instanceof RefusedError ? undefined : answer.configNumber;
    // An accepted request is not repeated, because it could arrive just after a cancellation.
    do {
      onProgress?.({ done: total - remaining, total, shard, message: answer.message });
      config = await nextConfig(core, Math.max(config.number, (acceptedAt ?? 0) - 1), call);
    } while (acceptedAt !== undefined && isStillOpen(config, shard, acceptedAt));
    step = goal(config);
    // A cancellation needs a config between the start and the end of the split.
    if (step && !ignoresCancellation && acceptedAt !== undefined && config.number > acceptedAt + 1)
      await checkNotCancelled(core, shard, acceptedAt, call);
  }
  return { changed: total > 0, configNumber: config.number, shardCount: config.shards.length };
}

function isStillOpen({ extensions }: ClusterConfig, shard: number, configNumber: number): boolean {
  return extensions?.split?.shard === shard && extensions.split.id <= configNumber;
}

/** Only the history tells why a split has ended, because a client may miss configs. */
async function checkNotCancelled(
  core: ClientCore,
  shard: number,
  after: number,
  call: CallOptions,
): Promise<void> {
  const params = { from: after + 1, limit: CONFIG_SUMMARIES_MAX };
  const { configs, more } = await adminCall(core, 'configs', params, call);
  if (configs.some(({ cause }) => cause === cancellationCause(shard))) {
    throw new RefusedError(
      `an operator has cancelled the split of shard ${shard}: finished splits remain, so repeat the request to continue`,
      { outcome: 'not-applied', details: { reason: 'split-cancelled' } },
    );
  }
  const last = configs.at(-1);
  if (more && last !== undefined) await checkNotCancelled(core, shard, last.number, call);
}

/** Repeats the splits of another cluster. A standby's role must already allow the resulting shard count. */
export function repeatSplits(
  { core }: { readonly core: ClientCore },
  origins: readonly ShardOrigin[],
  options: SplitOptions = {},
): Promise<SplitResult> {
  return runSplits(core, originsGoal(origins), { ...options, ignoresCancellation: true });
}

export async function cancelOpenSplit(core: ClientCore, options: CallOptions): Promise<ChangeResult> {
  const { number, extensions } = await fetchConfig(core, options);
  if (extensions?.split === undefined)
    return { configNumber: number, changed: false, message: 'no split is open', plan: undefined };
  return adminCall(core, 'cancelSplit', { requestId: core.requestId(), id: extensions.split.id }, options);
}

function checkLayout({ origins }: ClusterConfig): void {
  if (origins !== undefined) return;
  throw new RefusedError(
    'this cluster assigns keys to shards by hash, so its shards split only all at once: use flotilla shards double',
    { outcome: 'not-applied', details: { reason: 'wrong-layout' } },
  );
}

/** Splits cannot be undone, so none is made for a goal that is out of reach. */
function checkLimit({ shards }: ClusterConfig, added: number): void {
  if (shards.length + added <= limits.shardCountMax) return;
  throw new RefusedError(
    `the cluster has ${shards.length} shards, and ${added} more would exceed the limit of ${limits.shardCountMax}`,
    { outcome: 'not-applied', details: { reason: 'limit-reached' } },
  );
}

/** Waits until the stores push a later config without an open split. After `REPEAT_MS`, returns the latest config. */
async function nextConfig(core: ClientCore, after: number, call: CallOptions): Promise<ClusterConfig> {
  for (let waitedMs = 0; waitedMs < REPEAT_MS && call.signal?.aborted !== true;) {
    const { config } = core.routes;
    if (config !== undefined && config.number > after && config.extensions?.split === undefined)
      return config;
    const delayMs = 1 + (waitedMs >> 3);
    await sleep(core, delayMs, call.signal);
    waitedMs += delayMs;
  }
  return fetchConfig(core, call);
}
