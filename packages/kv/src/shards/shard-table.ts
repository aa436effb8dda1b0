import type { KeySpace } from '../records/keys.ts';
import { Shard } from './shard.ts';

/**
 * The shards known to a group. The table is sparse, because a store has many groups and each holds few of the
 * cluster's shards. A shard without an entry is Absent with fence 0.
 */
export class ShardTable {
  readonly shardCount: number;
  readonly #keys: KeySpace;
  readonly #byNumber: Map<number, Shard> = new Map();
  /** Sorted by shard number, so that behaviour does not depend on insertion order. */
  #known: Shard[] = [];

  constructor(shardCount: number, keys: KeySpace) {
    this.shardCount = shardCount;
    this.#keys = keys;
  }

  get(number: number): Shard | undefined {
    return this.#byNumber.get(number);
  }

  /** All known shards in ascending order. */
  get known(): readonly Shard[] {
    return this.#known;
  }

  /** Returns the shard, creating it if needed. The number must be below `shardCount`. */
  getOrCreate(number: number): Shard {
    const existing = this.#byNumber.get(number);
    if (existing !== undefined) return existing;
    const shard = new Shard(number, this.#keys);
    this.#byNumber.set(number, shard);
    this.#known.push(shard);
    this.#known.sort((left, right) => left.number - right.number);
    return shard;
  }

  clear(): void {
    this.#byNumber.clear();
    this.#known = [];
  }
}
