// The arithmetic of the hash layout, for code that has only a shard count (docs/internals/sharding.md).
//
// A shard's extent is the set of keys that it holds. Among `count` shards, the extent of shard `s` is the keys whose hash is `s`
// modulo `count`. A split divides it between `s` and `s + count`. `initialCount` is the shard count at depth 0.
import type { Hasher } from '@flotilla/ports';
import { hashTag } from './placement.ts';

/** A shard between two of its splits. A number and a depth always name the same keys. */
export interface ShardId {
  readonly shard: number;
  readonly depth: number;
}

/** `shard = low 32 bits of xxh64(hash tag or key) mod shardCount`. */
export function shardOf(key: Uint8Array, shardCount: number, hasher: Hasher): number {
  return hasher.hash(hashTag(key)) % shardCount;
}

/** Whether a shard holds a key at a depth. */
export function isInExtent(
  initialCount: number,
  shard: number,
  depth: number,
  key: Uint8Array,
  hasher: Hasher,
): boolean {
  return hasher.hash(hashTag(key)) % (initialCount << depth) === shard;
}

/** The number of the shard that splits from `shard`, which is one of `count` shards. The lower half keeps its number. */
export function upperHalf(shard: number, count: number): number {
  return shard + count;
}

/** The shard that held the keys of `shard` when there were `count` shards. That is `shard` itself if it existed. */
export function ancestorAmong(shard: number, count: number): number {
  return shard % count;
}

/** Whether `from` shards become `to` shards by any number of doublings, including none. */
export function canGrowTo(from: number, to: number): boolean {
  return doublesTo(from, to, Math.round(Math.log2(to / from)));
}

/** Both halves of the last split of `shard`, which is one of `count` shards. The lower half is first. */
export function halvesWith(shard: number, count: number): [number, number] {
  const lower = ancestorAmong(shard, count / 2);
  return [lower, upperHalf(lower, count / 2)];
}

/** The numbers of the shards that `id` becomes at a later depth, in ascending order. */
export function descendantsAt(initialCount: number, id: ShardId, depth: number): number[] {
  const count = shardCountAt(initialCount, id.depth);
  return Array.from({ length: 2 ** (depth - id.depth) }, (_, at) => id.shard + at * count);
}

/** Extends a list that is indexed by shard number through doublings. Each new shard gets the value of its ancestor. */
export function inheritValues<T>(values: readonly T[], doublings: number): T[] {
  return Array.from({ length: 2 ** doublings }, () => values).flat();
}

/** The shard count at depth 0, which only a merge of an empty cluster changes. */
export function initialShardCount(config: {
  readonly shards: readonly unknown[];
  readonly depth?: number;
  readonly origins?: readonly unknown[];
}): number {
  return config.origins !== undefined ? 1 : config.shards.length >> (config.depth ?? 0);
}

/** The shard count at depth 0 of the shards that store none. It is the same in all configs of a cluster. */
export function foundingShardCount(
  config: Parameters<typeof initialShardCount>[0] & {
    readonly extensions?: { readonly foundingShardCount?: number | undefined } | undefined;
  },
): number {
  return config.extensions?.foundingShardCount ?? initialShardCount(config);
}

/** The numbers below `to` that one of `from` shards creates when a merge changes the count. */
export function numbersCreatedBy(shard: number, from: number, to: number): number[] {
  const numbers: number[] = [];
  for (let number = shard + from; number < to; number += from) numbers.push(number);
  return numbers;
}

/** The shard count at a depth, which must fit in the four bits of a shard field. */
export function shardCountAt(initialCount: number, depth: number): number {
  return initialCount << depth;
}

/** Whether this many doublings turn `from` shards into `to` shards. The arguments need not be validated. */
export function doublesTo(from: number, to: number, doublings: number): boolean {
  return doublings >= 0 && to === from * 2 ** doublings;
}
