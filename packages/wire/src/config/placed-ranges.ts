// The shards and the boundaries that the placement of a prefix concerns (docs/internals/placement.md).
import { concatBytes, equalBytes, must, prefixEnd, startsWithBytes, utf8Encode, Xxh64 } from '@flotilla/base';
import {
  boundaryAtOrBefore,
  DEPTH_MAX,
  type Extent,
  hasHashTag,
  holdsKey,
  spansOverlap,
} from '../data/extent.ts';
import { shardMapOf } from '../data/shard-map.ts';
import type { ClusterConfig } from './config.ts';
import type { PrefixPlacement } from './prefix-placements.ts';

/** The receipt of a request ID has this prefix, followed by the ID with its namespace. It must never change. */
export const RECEIPT_PREFIX: Uint8Array = utf8Encode('flotilla/request/');

/** The keys of locks and elections have these prefixes, followed by their names. They must never change. */
const LOCK_PREFIXES = ['flotilla/lock/', 'flotilla/election/'].map(utf8Encode);

/** The part of a rule that selects keys. */
export type PlacedKeys = Pick<PrefixPlacement, 'prefix' | 'coversLocks'>;

/** The kinds of keys that a rule places, as messages name them. */
const KINDS = ['keys', 'request IDs', 'locks', 'elections'] as const;

export interface MissingBound {
  readonly key: Uint8Array;
  /** The shard that must split there. */
  readonly shard: number;
  readonly kind: (typeof KINDS)[number];
}

const hasher = new Xxh64();

/** The prefixes of the keys of a prefix's locks and elections. */
export function lockPrefixesOf(prefix: string): Uint8Array[] {
  return LOCK_PREFIXES.map((space) => concatBytes(space, utf8Encode(prefix)));
}

/** The prefixes of all keys that a rule places, in the order of `KINDS`. */
export function prefixesOf({ prefix, coversLocks }: PlacedKeys): Uint8Array[] {
  const bytes = utf8Encode(prefix);
  return [bytes, concatBytes(RECEIPT_PREFIX, bytes), ...(coversLocks ? lockPrefixesOf(prefix) : [])];
}

function canHold(extent: Extent, prefix: Uint8Array): boolean {
  return hasHashTag(prefix)
    ? holdsKey(extent, prefix, hasher)
    : spansOverlap(extent, { from: prefix, to: prefixEnd(prefix) });
}

/** Whether an extent can hold keys that a rule places. */
export function holdsPlacedKeys(extent: Extent, rule: PlacedKeys): boolean {
  return prefixesOf(rule).some((each) => canHold(extent, each));
}

/** The shards that a rule places, in ascending order. */
export function placedShards(config: ClusterConfig, rule: PlacedKeys): number[] {
  const map = shardMapOf(config);
  // A shard that has given all its keys to a new number still has their journal.
  const emptied = [...config.shards.keys()].filter((shard) => map.depthOf(shard) === DEPTH_MAX);
  const shards = prefixesOf(rule).flatMap((each) => [
    ...map.coveringPrefix(each, hasher).map(({ shard }) => shard),
    ...emptied.filter((shard) => {
      const former = map.extent(shard, DEPTH_MAX - 1);
      return startsWithBytes(former.from, boundaryAtOrBefore(each)) && canHold(former, each);
    }),
  ]);
  return [...new Set(shards)].sort((left, right) => left - right);
}

/** Whether a placed shard can hold unrelated keys, because only a hash tag confines the prefix to it. */
export function isPlacedByTag(config: ClusterConfig, prefix: string, shard: number): boolean {
  const map = shardMapOf(config);
  return hasHashTag(utf8Encode(prefix)) && (map.layout === 'hash' || map.extent(shard).modulus > 1);
}

/** The keys at which shards must split before a prefix can be placed. */
export function missingBounds(config: ClusterConfig, rule: PlacedKeys): MissingBound[] {
  const { prefix } = rule;
  const map = shardMapOf(config);
  // The empty prefix contains its receipts, locks and elections.
  if (prefix === '') return [];
  return prefixesOf(rule).flatMap((each, at) => {
    const kind = must(KINDS[at], 'a kind for each prefix');
    if (isPlacedByTag(config, prefix, map.locate(each, hasher).shard)) return [];
    const from = boundaryAtOrBefore(each);
    return [from, prefixEnd(from) ?? []].flat().flatMap((key) => {
      const { shard } = map.locate(key, hasher);
      return equalBytes(map.extent(shard).from, key) ? [] : { key, shard, kind };
    });
  });
}
