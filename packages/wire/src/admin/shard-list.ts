import { must } from '@flotilla/base';
import { type MapDescription, ShardMap, shardOrigins } from '../data/shard-map.ts';
import {
  extensibleMessage,
  list,
  type Message,
  optional,
  struct,
  tagged,
  text16,
  u16,
  u32,
  u53,
} from '../layout.ts';
import { limits } from '../limits.ts';

/** A shard with its keys, size and load. */
export interface ShardInfo {
  readonly shard: number;
  /** The group that owns it; 0 for none. */
  readonly gid: number;
  /** The first key of its range. Empty if there is no lower bound. */
  readonly from: Uint8Array;
  /** The first key after its range. Undefined if there is no upper bound. */
  readonly to: Uint8Array | undefined;
  /** It holds the keys of the range whose hash is `residue` modulo `modulus`. With a modulus of 1, these are all. */
  readonly modulus: number;
  readonly residue: number;
  /** Undefined if its leader has not reported it. `operations` are recent reads and writes per second. */
  readonly usage: { readonly keys: number; readonly bytes: number; readonly operations: number } | undefined;
  /** Why it does not split, although it is large or busy. */
  readonly obstacle: string | undefined;
  /** Whether `move` has pinned it, so that balancing does not move it. */
  readonly pinned: boolean;
}

/** Origins take half the space of bounds. */
interface ShardList {
  readonly origins: MapDescription['origins'];
  /** By shard number. */
  readonly shards: readonly Pick<ShardInfo, 'gid' | 'usage' | 'obstacle'>[];
  /** The numbers of the pinned shards. */
  readonly pinned: readonly number[];
}

const PINNED_TAG = 1;

export const shardList: Message<ShardList> = extensibleMessage(
  struct({
    origins: optional(shardOrigins),
    shards: list(
      struct({
        gid: u32,
        usage: optional(struct({ keys: u53, bytes: u53, operations: u53 })),
        obstacle: optional(text16(256)),
      }),
      limits.shardCountMax,
    ),
    pinned: tagged<readonly number[]>(PINNED_TAG, list(u16, limits.shardCountMax)),
  }),
);

/** Returns the shards that can hold keys, in key order. */
export function decodeShardList(bytes: Uint8Array): ShardInfo[] {
  const { origins, shards, pinned } = shardList.decode(bytes);
  const pins = new Set(pinned);
  const map = new ShardMap({ shardCount: shards.length, origins });
  return map.covering().map(({ shard }) => ({
    shard,
    ...map.extent(shard),
    ...must(shards[shard], 'a shard of the map'),
    pinned: pins.has(shard),
  }));
}
