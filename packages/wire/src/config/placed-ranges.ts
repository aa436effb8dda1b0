// The shards and the boundaries that the placement of a prefix concerns (decisions 189 and 199).
import { concatBytes, equalBytes, prefixEnd, startsWithBytes, utf8Encode, Xxh64 } from '@flotilla/base';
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

/** The receipt of a request ID has this prefix, followed by the ID with its namespace. It must never change. */
export const RECEIPT_PREFIX: Uint8Array = utf8Encode('flotilla/request/');

export interface MissingBound {
  readonly key: Uint8Array;
  /** The shard that must split there. */
  readonly shard: number;
  readonly isReceipt: boolean;
}

const hasher = new Xxh64();

/** The prefix and that of its receipts. */
function prefixesOf(prefix: string): Uint8Array[] {
  const bytes = utf8Encode(prefix);
  return [bytes, concatBytes(RECEIPT_PREFIX, bytes)];
}

function canHold(extent: Extent, prefix: Uint8Array): boolean {
  return hasHashTag(prefix)
    ? holdsKey(extent, prefix, hasher)
    : spansOverlap(extent, { from: prefix, to: prefixEnd(prefix) });
}

/** Whether an extent can hold keys or receipts of a prefix. */
export function holdsPlacedKeys(extent: Extent, prefix: string): boolean {
  return prefixesOf(prefix).some((each) => canHold(extent, each));
}

/** The shards that a rule for the prefix places, in ascending order. */
export function placedShards(config: ClusterConfig, prefix: string): number[] {
  const map = shardMapOf(config);
  // A shard that has given all its keys to a new number still has their journal.
  const emptied = [...config.shards.keys()].filter((shard) => map.depthOf(shard) === DEPTH_MAX);
  const shards = prefixesOf(prefix).flatMap((each) => [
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
export function missingBounds(config: ClusterConfig, prefix: string): MissingBound[] {
  const map = shardMapOf(config);
  // The empty prefix contains its receipts.
  if (prefix === '') return [];
  return prefixesOf(prefix).flatMap((each, at) => {
    if (isPlacedByTag(config, prefix, map.locate(each, hasher).shard)) return [];
    const from = boundaryAtOrBefore(each);
    return [from, prefixEnd(from) ?? []].flat().flatMap((key) => {
      const { shard } = map.locate(key, hasher);
      return equalBytes(map.extent(shard).from, key) ? [] : { key, shard, isReceipt: at > 0 };
    });
  });
}
