import type { Random } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import type { MoveFallback, Operation } from '../operations/operation.ts';
import { tuning } from '../options.ts';
import { seekDelayMs } from '../retry/backoff.ts';
import type { Group } from './group.ts';
import type { Routes } from './routes.ts';

/**
 * Falls back to the target of a move while the source is unreachable. This covers the following case:
 *
 * 1. The source freezes the shard and fails before it can reply `moved`.
 * 2. The target activates the shard and serves it.
 * 3. The controller is also unreachable, so no config shows the new owner.
 *
 * The client therefore sends one queued operation per moving shard to the target, with the post-move epoch.
 * If the target serves it, the move is confirmed. Any other reply returns the operation to the source, and it
 * alternates between the two. These attempts back off like those at the source.
 */

export interface FallbackChoice {
  /** How many operations were marked. */
  readonly marked: number;
  /** Delay until the next attempt, in ms; infinite if none of the group's shards is moving. */
  readonly retryAfterMs: number;
}

/** Marks operations for fallback from a group that has no reachable leader. */
export function chooseFallbacks(group: Group, routes: Routes, random: Random, nowMs: number): FallbackChoice {
  if (nowMs < group.fallbackAtMs) return { marked: 0, retryAfterMs: group.fallbackAtMs - nowMs };
  if (!hasMoves(group.gid, routes)) return { marked: 0, retryAfterMs: Number.POSITIVE_INFINITY };
  const searchMs = group.search.elapsedMs(nowMs);
  group.fallbackAtMs = nowMs + seekDelayMs(random, searchMs);
  const shards = new Set<number>();
  const visit = (operation: Operation): void => {
    const { shard } = operation;
    if (shards.size >= tuning.fallbacksMax || shards.has(shard)) return;
    operation.fallback = fallbackOf(shard, routes.config);
    if (operation.fallback !== undefined) shards.add(shard);
  };
  for (const lane of group.lanes.values()) {
    lane.retries.each(visit);
    lane.fresh.each(visit);
  }
  return { marked: shards.size, retryAfterMs: group.fallbackAtMs - nowMs };
}

function hasMoves(gid: number, routes: Routes): boolean {
  return routes.config?.shards.some(({ owner, intent }) => owner === gid && intent !== undefined) === true;
}

function fallbackOf(shard: number, config: ClusterConfig | undefined): MoveFallback | undefined {
  const record = config?.shards[shard];
  if (record?.intent === undefined) return undefined;
  return { gid: record.intent.target, epoch: record.epoch + 1 };
}
