import { ShardState } from '@flotilla/kv';
import { latestExtent } from '@flotilla/kv/internal/offline-ranges';
import type { ClusterConfig } from '@flotilla/wire';
import { hashedExtent, isEmptySpan } from '@flotilla/wire/internal/extent';
import { byRank, rank } from './copies.ts';
import { contains, covers, overlaps, parseExtent } from './extents.ts';
import { historyIn, type NumberedHistory, RecoveredMap } from './recovered-map.ts';
import type { ShardCopy } from './report.ts';
import type { AlignedRemains, GroupRemains } from './survivors.ts';

/**
 * In the range layout, the config and each surviving copy may have seen different splits. Every key is taken from its newest
 * copy. A copy that is not exactly a shard of the resulting map is divided offline (docs/internals/sharding.md).
 */

interface HeldRange {
  readonly group: GroupRemains;
  readonly copy: ShardCopy;
  readonly history: NumberedHistory;
}

/** Returns the config with all known splits, and the groups with only the newest copy of each of its shards. */
export function afterSplits(config: ClusterConfig, groups: readonly GroupRemains[]): AlignedRemains {
  const held = byRank(
    groups.flatMap((group) => heldRanges(config, group)),
    // The log of a minority may end with a split that was never committed, and so reach the epoch of the current copy.
    ({ group, copy }) => [Number(group.hasQuorum && copy.state === ShardState.serving), ...rank(copy)],
  );
  const map = new RecoveredMap(config);
  map.addRecordedSplits(held.map(({ history }) => history));
  // Any further number may have named other keys before.
  const certainCount = map.shards.length;
  const parts = [...chooseSources(map, held)].map(([shard, source]) => ({
    group: source.group,
    part: partOf(map, shard, source, held),
  }));
  const open = groups.flatMap(({ best }) => best?.content.transactions ?? []);
  const settlesOffline =
    parts.some(({ part }) => part.sources !== undefined) ||
    open.some(({ lastShard }) => lastShard >= certainCount);

  const remains = groups.map((group): GroupRemains => {
    const { best } = group;
    if (best === undefined) return group;
    const chosen = parts.flatMap((each) => (each.group === group ? each.part : []));
    const unused = best.content.shards.filter((copy) => !chosen.includes(copy));
    const mustChange =
      chosen.some(({ sources, isSplitting }) => sources !== undefined || isSplitting === true) ||
      unused.some(({ shard, state }) => state === ShardState.serving || shard >= certainCount) ||
      (settlesOffline && group.hasTransactions);
    // The epochs of unused copies still count.
    const shards = [...chosen, ...unused.map((copy) => ({ ...copy, state: ShardState.absent }))];
    return {
      ...group,
      isSettled: group.isSettled && !mustChange,
      best: { ...best, content: { ...best.content, shards } },
    };
  });
  return {
    former: { ...config, origins: map.origins, shards: map.shards },
    remains,
    ...(settlesOffline && { committed: open.flatMap(({ committed }) => committed) }),
  };
}

function heldRanges(config: ClusterConfig, group: GroupRemains): HeldRange[] {
  return (group.best?.content.shards ?? []).flatMap((copy) => {
    const { shard, state, isComplete, lastMoveId, firstExtent, divisions = [] } = copy;
    if (state === ShardState.absent) return [];
    if (isComplete) {
      const first = firstExtent === undefined ? hashedExtent(0, 1) : parseExtent(firstExtent);
      return { group, copy, history: { shard, firstExtent: first, divisions } };
    }
    // A move copies the `splits` item last, so only the config can tell which keys belong in an unfinished copy.
    const isKnown = config.shards[shard]?.intent?.moveId === lastMoveId;
    return isKnown ? { group, copy, history: { shard, ...historyIn(config, shard) } } : [];
  });
}

/** Gives each shard the first copy that has its keys. Splits a shard if that copy has only some of them. */
function chooseSources(map: RecoveredMap, held: readonly HeldRange[]): Map<number, HeldRange> {
  const sources = new Map<number, HeldRange>();
  for (const source of held) {
    const { history } = source;
    const extent = latestExtent(history);
    if (isEmptySpan(extent) && map.isLatest(history) && !sources.has(history.shard))
      sources.set(history.shard, source);
    for (const shard of map.overlapping(extent))
      if (!sources.has(shard)) sources.set(map.separate(shard, extent), source);
  }
  return sources;
}

function partOf(map: RecoveredMap, shard: number, first: HeldRange, held: readonly HeldRange[]): ShardCopy {
  const { group, copy, history } = first;
  if (map.isLatest(history)) return copy;
  const extent = map.extent(shard);
  // No split can separate the keys of a hashed shard at a bound. The serving copies of one replica have no key in common.
  const needsOthers = copy.state === ShardState.serving && !contains(latestExtent(history), extent);
  const isSource = (other: HeldRange): boolean =>
    other.group === group &&
    other.copy.state === ShardState.serving &&
    overlaps(latestExtent(other.history), extent);
  const sources = needsOthers ? held.filter(isSource) : [first];
  const extents = sources.map((source) => latestExtent(source.history));
  return {
    ...copy,
    shard,
    sources: sources.map((source) => source.copy.shard),
    isComplete: copy.isComplete && covers(extents, extent),
    recordCount: sources.reduce((sum, source) => sum + estimatedRecords(map, shard, source), 0),
  };
}

/** Divides the records of a copy equally among the shards that it overlaps. */
function estimatedRecords(map: RecoveredMap, shard: number, { copy, history }: HeldRange): number {
  const all = map.overlapping(latestExtent(history));
  return Math.floor((copy.recordCount + all.indexOf(shard)) / all.length);
}
