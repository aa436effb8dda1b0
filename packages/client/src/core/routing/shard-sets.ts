import type { Hasher } from '@flotilla/ports';
import { encodeOtherShards, limits } from '@flotilla/wire';
import { ALL_KEYS, type KeySpan } from '@flotilla/wire/internal/extent';
import { groupDigest } from '@flotilla/wire/internal/group-digest';
import type { Routes, ShardId } from './routes.ts';

/** Shards of one group that a scan reads with one request. The request is routed by the first of them. */
export interface ShardSet extends ShardId {
  readonly others: readonly ShardId[];
  /** How a request names `others`: as a list, or by the digest of the group. Undefined if there are none. */
  readonly otherShards: Uint8Array | undefined;
  /** For a whole group: the same shards as lists, which a group with further shards also accepts. */
  readonly parts?: readonly ShardSet[];
}

export function setOfOne({ shard, depth }: ShardId): ShardSet {
  return { shard, depth, others: [], otherShards: undefined };
}

/**
 * A set of one shard that a group declines once the shard has moved. A request names its first shard at the latest known epoch,
 * so this set lists the shard again.
 */
export function setAtEpoch({ shard, depth }: ShardId, epoch: number): ShardSet {
  return { shard, depth, others: [], otherShards: encodeOtherShards([{ shard, depth, epoch }]) };
}

/** Returns a set for each shard of a set. */
export function singlesOf(set: ShardSet): ShardSet[] {
  return [set, ...set.others].map(setOfOne);
}

/** Divides shards into sets by group, once for each version of the routes. A store declines a set that is out of date. */
export class ShardSets {
  readonly #routes: Routes;
  #version = -1;
  #sets = new WeakMap<KeySpan, readonly ShardSet[]>();

  constructor(routes: Routes) {
    this.#routes = routes;
  }

  /** The sets of all shards that can hold keys of a span. They are cached by the identity of the span. */
  all(hasher: Hasher, span: KeySpan = ALL_KEYS): readonly ShardSet[] {
    if (this.#version !== this.#routes.version) this.#sets = new WeakMap();
    this.#version = this.#routes.version;
    let sets = this.#sets.get(span);
    if (sets === undefined) {
      sets = this.#divide(span, hasher);
      this.#sets.set(span, sets);
    }
    return sets;
  }

  #divide(span: KeySpan, hasher: Hasher): ShardSet[] {
    const routes = this.#routes;
    const lists: ShardId[][] = [];
    const open = new Map<number, ShardId[]>();
    for (const id of routes.map.covering(span).sort((left, right) => left.shard - right.shard)) {
      const gid = routes.owner[id.shard] as number;
      let list = open.get(gid);
      // Shards without an owner may be assigned to different groups.
      if (list === undefined || gid === 0) {
        list = [];
        lists.push(list);
        open.set(gid, list);
      }
      list.push(id);
    }
    const hasWholeGroups = span.from.length === 0 && span.to === undefined;
    return lists.flatMap((list) => {
      const named = list.map(({ shard, depth }) => ({ shard, depth, epoch: routes.epoch[shard] as number }));
      return hasWholeGroups ? setOfGroup(named, hasher) : setsOfLists(named);
    });
  }
}

interface NamedShard extends ShardId {
  readonly epoch: number;
}

function setOfList([first, ...others]: readonly NamedShard[]): ShardSet {
  const set = setOfOne(first as ShardId);
  return others.length === 0 ? set : { ...set, others, otherShards: encodeOtherShards(others) };
}

function setsOfLists(shards: readonly NamedShard[]): ShardSet[] {
  const sets: ShardSet[] = [];
  for (let at = 0; at < shards.length; at += limits.mergedScanShards)
    sets.push(setOfList(shards.slice(at, at + limits.mergedScanShards)));
  return sets;
}

function setOfGroup(shards: readonly NamedShard[], hasher: Hasher): ShardSet {
  const set = setOfOne(shards[0] as ShardId);
  if (shards.length === 1) return set;
  return {
    ...set,
    others: shards.slice(1),
    otherShards: groupDigest(encodeOtherShards(shards), hasher),
    parts: setsOfLists(shards),
  };
}
