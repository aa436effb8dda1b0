import type { Hasher } from '@flotilla/ports';
import { encodeOtherShards, limits } from '@flotilla/wire';
import { groupDigest } from '@flotilla/wire/internal/group-digest';
import type { Routes, ShardId } from './routes.ts';

/** Shards of one group that a scan reads with one request. The request is routed by the first of them. */
export interface ShardSet extends ShardId {
  readonly others: readonly ShardId[];
  /** How a request names `others`: as a list, or by the digest of the group. Undefined if there are none. */
  readonly otherShards: Uint8Array | undefined;
  /** For a whole group: the same shards as lists, which older stores and a group with further shards also accept. */
  readonly parts?: readonly ShardSet[];
}

export function setOfOne({ shard, depth }: ShardId): ShardSet {
  return { shard, depth, others: [], otherShards: undefined };
}

/** Returns a set for each shard of a set. */
export function singlesOf(set: ShardSet): ShardSet[] {
  return [set, ...set.others].map(setOfOne);
}

/** Divides all shards into one set per group, once for each version of the routes. A store declines a set that is out of date. */
export class ShardSets {
  readonly #routes: Routes;
  #version = -1;
  #sets: readonly ShardSet[] = [];

  constructor(routes: Routes) {
    this.#routes = routes;
  }

  all(hasher: Hasher): readonly ShardSet[] {
    const routes = this.#routes;
    if (this.#version === routes.version) return this.#sets;
    const lists: ShardId[][] = [];
    const open = new Map<number, ShardId[]>();
    for (const id of routes.shards(hasher)) {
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
    this.#version = routes.version;
    this.#sets = lists.map((list) =>
      setOfGroup(
        list.map(({ shard, depth }) => ({ shard, depth, epoch: routes.epoch[shard] as number })),
        hasher,
      ),
    );
    return this.#sets;
  }
}

interface NamedShard extends ShardId {
  readonly epoch: number;
}

function setOfList([first, ...others]: readonly NamedShard[]): ShardSet {
  const set = setOfOne(first as ShardId);
  return others.length === 0 ? set : { ...set, others, otherShards: encodeOtherShards(others) };
}

function setOfGroup(shards: readonly NamedShard[], hasher: Hasher): ShardSet {
  const set = setOfOne(shards[0] as ShardId);
  if (shards.length === 1) return set;
  const parts: ShardSet[] = [];
  for (let at = 0; at < shards.length; at += limits.mergedScanShards)
    parts.push(setOfList(shards.slice(at, at + limits.mergedScanShards)));
  return {
    ...set,
    others: shards.slice(1),
    otherShards: groupDigest(encodeOtherShards(shards), hasher),
    parts,
  };
}
