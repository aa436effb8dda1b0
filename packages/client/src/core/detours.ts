import type { Random } from '@flotilla/ports';
import type { ClusterConfig } from '@flotilla/wire';
import { seekDelayMs } from './back-off.ts';
import type { Group } from './group.ts';
import type { Detour, Operation } from './operation.ts';
import { tuning } from './options.ts';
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

export interface DetourChoice {
  /** How many operations were marked. */
  readonly marked: number;
  /** Delay until the next attempt, in ms; infinite if none of the group's shards is moving. */
  readonly againMs: number;
}

/** Marks operations for fallback from a group that has no reachable leader. */
export function chooseDetours(group: Group, routes: Routes, random: Random, nowMs: number): DetourChoice {
  if (nowMs < group.detourAtMs) return { marked: 0, againMs: group.detourAtMs - nowMs };
  if (!hasMoves(group.gid, routes)) return { marked: 0, againMs: Number.POSITIVE_INFINITY };
  const soughtMs = group.search.lastedMs(nowMs);
  group.detourAtMs = nowMs + seekDelayMs(random, soughtMs);
  const shards = new Set<number>();
  const visit = (operation: Operation): void => {
    const { shard } = operation;
    if (shards.size >= tuning.detoursMax || shards.has(shard)) return;
    operation.detour = detourOf(shard, routes.config);
    if (operation.detour !== undefined) shards.add(shard);
  };
  for (const lane of group.lanes.values()) {
    lane.again.each(visit);
    lane.fresh.each(visit);
  }
  return { marked: shards.size, againMs: group.detourAtMs - nowMs };
}

function hasMoves(gid: number, routes: Routes): boolean {
  return routes.config?.shards.some(({ owner, intent }) => owner === gid && intent !== undefined) === true;
}

function detourOf(shard: number, config: ClusterConfig | undefined): Detour | undefined {
  const record = config?.shards[shard];
  if (record?.intent === undefined) return undefined;
  return { gid: record.intent.target, epoch: record.epoch + 1 };
}
