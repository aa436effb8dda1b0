import { ShardState } from '@flotilla/kv';
import type { ClusterConfig, ShardRecord } from '@flotilla/wire';
import { newestCopies } from './copies.ts';
import type { ShardCopy } from './report.ts';
import type { GroupRemains } from './survivors.ts';

/**
 * - `current`: has every acknowledged write.
 * - `stale`: may lack the latest writes.
 * - `partial`: an unfinished copy of a move, which lacks a range of keys.
 * - `restoring`: closed by an unfinished restore, and stays so.
 * - `lost`: no survivor has a copy; it restarts empty.
 */
export type ShardCondition = 'current' | 'stale' | 'partial' | 'restoring' | 'lost';

export interface ShardPlan {
  readonly shard: number;
  /** 0 for a shard that stays unassigned. */
  readonly owner: number;
  readonly epoch: number;
  readonly condition: ShardCondition;
  readonly records: number;
  /** Set if the shard is still part of a copy from before a doubling. */
  readonly splitsBehind?: number;
  /** Set if a range is taken from copies with other bounds or numbers: the numbers of those copies. */
  readonly sources?: readonly number[];
}

interface HeldCopy {
  readonly group: GroupRemains;
  readonly copy: ShardCopy;
}

/** Gives each shard to the group with its newest copy. This ends every move, on whichever side survived. */
export function planShards(config: ClusterConfig, groups: readonly GroupRemains[]): ShardPlan[] {
  const held = groups.flatMap((group) => (group.best?.content.shards ?? []).map((copy) => ({ group, copy })));
  const newest = newestCopies(held);
  const epochs = config.shards.map(({ epoch }) => epoch);
  for (const { copy } of held)
    epochs[copy.shard] = Math.max(epochs[copy.shard] ?? 0, copy.epoch, copy.hintEpoch);
  const hasQuorum = (gid: number | undefined): boolean =>
    groups.some((group) => group.record.gid === gid && group.hasQuorum);
  return config.shards.map((record, shard): ShardPlan => {
    const found = newest.get(shard);
    const epoch = epochs[shard] ?? 0;
    if (found === undefined) {
      const owner = record.owner || (record.intent?.target ?? 0);
      const condition = owner === 0 || (record.owner === 0 && hasQuorum(owner)) ? 'current' : 'lost';
      return { shard, owner, epoch: owner === 0 ? epoch : epoch + 1, condition, records: 0 };
    }
    const { group, copy } = found;
    const condition = conditionOf(found, record, hasQuorum(record.intent?.target));
    // Only a staged copy at the target can have a higher epoch than a current one, and it never served.
    const isUnchanged = group.hasQuorum && copy.state === ShardState.serving && copy.sources === undefined;
    const owner = group.record.gid;
    return {
      shard,
      owner,
      epoch: isUnchanged ? copy.epoch : epoch + 1,
      condition,
      records: copy.recordCount,
      ...(copy.splitsBehind === undefined ? {} : { splitsBehind: copy.splitsBehind }),
      ...(copy.sources && { sources: copy.sources }),
    };
  });
}

function conditionOf(
  { group, copy }: HeldCopy,
  { intent }: ShardRecord,
  targetHasQuorum: boolean,
): ShardCondition {
  if (!copy.isComplete) return 'partial';
  if (group.best?.content.restoring.includes(copy.sources?.[0] ?? copy.shard)) return 'restoring';
  if (!group.hasQuorum) return 'stale';
  if (copy.state === ShardState.serving) return 'current';
  // A frozen copy is current only if the target cannot have served the shard.
  const isAwaited = copy.state === ShardState.frozen && intent?.moveId === copy.lastMoveId;
  return isAwaited && targetHasQuorum ? 'current' : 'stale';
}

/** Whether the group already serves exactly its planned shards. It drops staged and frozen leftovers by itself. */
export function servesAsPlanned({ record, best }: GroupRemains, shards: readonly ShardPlan[]): boolean {
  const serving = (best?.content.shards ?? []).filter(({ state }) => state === ShardState.serving);
  const isPlanned = ({ shard, epoch, isExporting }: ShardCopy): boolean =>
    shards[shard]?.owner === record.gid && shards[shard].epoch === epoch && !isExporting;
  return (
    serving.every(isPlanned) && serving.length === shards.filter(({ owner }) => owner === record.gid).length
  );
}
