import { assert, must } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { getOrdered } from '../records/fields.ts';
import { GROUP_SHARD, type KeySpace } from '../records/keys.ts';
import type { Shard } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';

/**
 * Deletes the copies and change indexes that no shard record references. Each replica deletes whole
 * generations independently, which is safe because a generation is never reused. Deletion waits until the
 * entry that dropped the generation is durable; otherwise a crash could restore a shard record that
 * references a partly deleted copy.
 */
export class Purge {
  readonly #store: StateStore;
  readonly #keys: KeySpace;
  /** In ascending log index order. */
  #dropped: { readonly shard: number; readonly generation: number; readonly index: number }[] = [];
  /** The generations that snapshots read, by shard and generation. `isDue` once nothing else delays the deletion. */
  readonly #kept = new Map<string, { pins: number; isDue: boolean }>();

  constructor(store: StateStore, keys: KeySpace) {
    this.#store = store;
    this.#keys = keys;
  }

  /** Records that the entry at `index` dropped the generation. */
  drop(shard: number, generation: number, index: number): void {
    this.#dropped.push({ shard, generation, index });
  }

  /** Runs a transition for the entry at `index`, and drops the generations that the shard no longer references after it. */
  dropAfter<T>(shard: Shard, index: number, transition: () => T): T {
    const { named: before, split } = shard;
    const result = transition();
    const after = shard.named;
    for (const generation of before) {
      if (!after.includes(generation)) this.drop(shard.number, generation, index);
    }
    if (split !== undefined && shard.split === undefined && !after.includes(split.lower.generation))
      for (const half of [split.lower, split.upper]) this.drop(half.number, half.generation, index);
    return result;
  }

  /** Delays the deletion of a generation until the matching call of `unkeep`. A dropped generation never changes again. */
  keep(shard: number, generation: number): void {
    const kept = this.#kept.get(`${shard} ${generation}`) ?? { pins: 0, isDue: false };
    kept.pins++;
    this.#kept.set(`${shard} ${generation}`, kept);
  }

  unkeep(shard: number, generation: number): void {
    const kept = must(this.#kept.get(`${shard} ${generation}`), 'a kept generation');
    if (--kept.pins > 0) return;
    this.#kept.delete(`${shard} ${generation}`);
    if (kept.isDue) this.#release(shard, generation);
  }

  get isWaiting(): boolean {
    return this.#dropped.length > 0;
  }

  durable(index: number): void {
    let count = 0;
    for (const { shard, generation, index: droppedAt } of this.#dropped) {
      if (droppedAt > index) break;
      this.#release(shard, generation);
      count++;
    }
    if (count > 0) this.#dropped.splice(0, count);
  }

  /**
   * Deletes unreferenced generations after a load. They remain from before a restart or arrive in a snapshot.
   * Costs one seek per generation.
   */
  sweep(shards: ShardTable): void {
    this.#dropped = [];
    const keys = this.#keys;
    const end = keys.copyHead(GROUP_SHARD, 0);
    const shardAt = keys.prefix.length;
    let from = keys.copyHead(0, 0);
    for (;;) {
      let shard = GROUP_SHARD;
      let generation = 0;
      this.#store.scan(from, end, (key) => {
        shard = (key[shardAt] as number) * 256 + (key[shardAt + 1] as number);
        generation = getOrdered(key, shardAt + 2);
        return false;
      });
      if (shard === GROUP_SHARD) return;
      assert(
        Number.isSafeInteger(generation + 1),
        () => `shard ${shard} has keys of generation ${generation}`,
      );
      if (!shards.uses(shard, generation)) this.#release(shard, generation);
      from = keys.copyHead(shard, generation + 1);
    }
  }

  #release(shard: number, generation: number): void {
    const kept = this.#kept.get(`${shard} ${generation}`);
    if (kept !== undefined) kept.isDue = true;
    else
      this.#store.release(this.#keys.copyHead(shard, generation), this.#keys.copyHead(shard, generation + 1));
  }
}
