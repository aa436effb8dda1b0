import { utf8Encode } from '@flotilla/base';
import { shardOf } from '@flotilla/wire';
import type { SimWorld } from '../world/sim-world.ts';
import type { AppliedChange } from './watch-order.ts';

/**
 * Records all changes, in parts that no split of the run divides. A part is a shard after the last possible doubling.
 * Ranges can split anywhere, so there each key is a part.
 */
export class ChangeHistory {
  readonly parts: Map<number, AppliedChange[]> = new Map();
  readonly #world: SimWorld;
  readonly #shardCountMax: number | undefined;
  readonly #keyParts = new Map<string, number>();

  constructor(world: SimWorld, shardCountMax: number | undefined) {
    this.#world = world;
    this.#shardCountMax = shardCountMax;
    const values = new Map<string, string | undefined>();
    let order = 0;
    world.recordListeners.push((change) => {
      const part = this.partOf(change.key);
      this.parts.getOrInsert(part, []).push({ ...change, order: order++, previous: values.get(change.key) });
      values.set(change.key, change.value);
    });
  }

  partOf(key: string): number {
    if (this.#shardCountMax !== undefined)
      return shardOf(utf8Encode(key), this.#shardCountMax, this.#world.hasher);
    return this.#keyParts.getOrInsertComputed(key, () => this.#keyParts.size);
  }

  /** The parts of the other matching keys that are still in the same range as a key. */
  neighboursOf(key: string, matches: (key: string) => boolean): number[] {
    const others = [...this.#keyParts].filter(([other]) => other !== key && matches(other));
    if (others.length === 0) return [];
    const { extents } = this.#world.moves;
    const shard = extents.locate(utf8Encode(key));
    return others.flatMap(([other, part]) => (extents.holds(shard, utf8Encode(other)) ? part : []));
  }
}
