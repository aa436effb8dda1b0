import { limits, supports } from '@flotilla/wire';
import type { KeySpace } from '../records/keys.ts';
import { Shard } from './shard.ts';

/**
 * The shards known to a group. The table is sparse, because a store has many groups and each holds few of the
 * cluster's shards. A shard without an entry is Absent with fence 0.
 */
export class ShardTable {
  readonly #shardCount: number;
  readonly #keys: KeySpace;
  readonly #byNumber: Map<number, Shard> = new Map();
  /** Sorted by shard number, so that behaviour does not depend on insertion order. */
  #known: Shard[] = [];

  constructor(shardCount: number, keys: KeySpace) {
    this.#shardCount = shardCount;
    this.#keys = keys;
  }

  /** The cluster's shard count at a depth. */
  countAt(depth: number): number {
    return this.#shardCount << depth;
  }

  /** The bound on shard numbers in a group of this format. It cannot know how often other groups' shards have split. */
  countMax(format: number): number {
    return supports(format, 'doubling') ? limits.shardCountMax : this.#shardCount;
  }

  get(number: number): Shard | undefined {
    return this.#byNumber.get(number);
  }

  /** All known shards in ascending order. */
  get known(): readonly Shard[] {
    return this.#known;
  }

  /** Returns the shard, creating it if needed. */
  getOrCreate(number: number): Shard {
    const existing = this.#byNumber.get(number);
    if (existing !== undefined) return existing;
    const shard = new Shard(number, this.#keys);
    this.#byNumber.set(number, shard);
    this.#known.push(shard);
    this.#known.sort((left, right) => left.number - right.number);
    return shard;
  }

  /** Whether a shard record references the generation. All others may be purged. */
  uses(number: number, generation: number): boolean {
    if (this.get(number)?.named.includes(generation) === true) return true;
    // A generation is a log index, so only the other half of the same split shares it.
    return this.#known.some(({ split }) => split?.lower.generation === generation);
  }

  clear(): void {
    this.#byNumber.clear();
    this.#known = [];
  }
}
