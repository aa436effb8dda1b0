import type { Hasher } from '@flotilla/ports';
import { encodeOtherShards, limits } from '@flotilla/wire';
import type { Routes, ShardId } from './routes.ts';

/** Shards of one group that a scan reads with one request. The request is routed by the first of them. */
export interface ShardSet extends ShardId {
  readonly others: readonly ShardId[];
  /** `others` with their epochs, as a request names them; undefined if there are none. */
  readonly otherShards: Uint8Array | undefined;
}

export function setOfOne({ shard, depth }: ShardId): ShardSet {
  return { shard, depth, others: [], otherShards: undefined };
}

/** Divides all shards into sets, once for each version of the routes. A store declines a set that is out of date. */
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
      if (list === undefined || list.length === limits.mergedScanShards || gid === 0) {
        list = [];
        lists.push(list);
        open.set(gid, list);
      }
      list.push(id);
    }
    this.#version = routes.version;
    this.#sets = lists.map(([first, ...others]) => {
      const set = setOfOne(first as ShardId);
      if (others.length === 0) return set;
      const named = others.map((id) => ({ ...id, epoch: routes.epoch[id.shard] as number }));
      return { ...set, others, otherShards: encodeOtherShards(named) };
    });
    return this.#sets;
  }
}
