import { must, Prng, utf8Encode, Xxh64 } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import {
  ancestorAmong,
  canGrowTo,
  descendantsAt,
  doublesTo,
  halvesWith,
  inheritValues,
  initialShardCount,
  isInExtent,
  type ShardId,
  shardCountAt,
  shardOf,
  upperHalf,
} from './hash-layout.ts';
import { mapGrownFrom, ShardMap } from './shard-map.ts';

const hasher = new Xxh64();
const DEPTH = 4;

/** The model lists the keys of each shard. A split consumes the lowest of a key's unused hash bits. */
interface ModelShard extends ShardId {
  readonly keys: readonly { readonly key: Uint8Array; readonly bits: number }[];
  readonly halves: ModelShard[];
}

/** Returns the shards of each depth. A doubling lists the lower halves, then the upper halves, and numbers them in that order. */
function model(initialCount: number, random: Prng): ModelShard[][] {
  const keys = Array.from({ length: 100 }, (_, at) => {
    const name = `key-${random.below(1_000_000)}`;
    const hash = hasher.hash(utf8Encode(name));
    const key = utf8Encode(at < 50 ? name : `a{${name}}b`);
    return { key, first: hash % initialCount, bits: Math.floor(hash / initialCount) };
  });
  const roots = Array.from({ length: initialCount }, (_, shard): ModelShard => {
    return { shard, depth: 0, keys: keys.filter(({ first }) => first === shard), halves: [] };
  });
  const levels = [roots];
  for (let depth = 1; depth <= DEPTH; depth++) {
    const level: ModelShard[] = [];
    for (const bit of [0, 1]) {
      for (const parent of must(levels.at(-1), 'a level')) {
        const own = parent.keys.flatMap(({ key, bits }) =>
          (bits & 1) === bit ? [{ key, bits: bits >>> 1 }] : [],
        );
        const half = { shard: level.length, depth, keys: own, halves: [] };
        parent.halves.push(half);
        level.push(half);
      }
    }
    levels.push(level);
  }
  return levels;
}

/** Replaces shards by their halves for as long as `splits` agrees. */
function divide(shards: readonly ModelShard[], splits: () => boolean): ModelShard[] {
  return shards
    .flatMap((shard) => (shard.depth < DEPTH && splits() ? divide(shard.halves, splits) : [shard]))
    .sort((left, right) => left.shard - right.shard);
}

const keysOf = ({ keys }: ModelShard): Uint8Array[] => keys.map(({ key }) => key);
const numbersOf = (shards: readonly ModelShard[]): number[] => shards.map(({ shard }) => shard);

describe.each([1, 2, 3, 7, 12])('a cluster that started with %i shards', (initialCount) => {
  const levels = model(initialCount, new Prng(initialCount));

  test('the lineage of a shard lists the holders of its keys in order', () => {
    const last = must(levels.at(-1), 'a level');
    for (const [depth, { length }] of levels.entries()) {
      const map = mapGrownFrom(length, { shardCount: last.length });
      for (const shard of last) {
        for (const key of keysOf(shard)) {
          const holders = levels
            .slice(depth)
            .flat()
            .filter((each) => keysOf(each).includes(key));
          expect(map.lineage(shard.shard, length)).toEqual([...new Set(numbersOf(holders))]);
        }
      }
    }
  });

  test('grows only to the counts of its doublings', () => {
    const counts = levels.map(({ length }) => length);
    const all = Array.from({ length: Math.max(...counts) + 2 }, (_, count) => count);
    expect(all.filter((count) => canGrowTo(initialCount, count))).toEqual(counts);
    expect(all.filter((count) => canGrowTo(0, count))).toEqual([]);
  });

  test('counts and extents match the model at every depth', () => {
    for (const [depth, shards] of levels.entries()) {
      expect(shardCountAt(initialCount, depth)).toBe(shards.length);
      expect(initialShardCount({ shards, depth })).toBe(initialCount);
      expect(doublesTo(initialCount, shards.length, depth)).toBe(true);
      const all = shards.flatMap(keysOf);
      for (const each of shards) {
        expect(all.filter((key) => isInExtent(initialCount, each.shard, depth, key, hasher))).toEqual(
          keysOf(each),
        );
        for (const key of keysOf(each)) expect(shardOf(key, shards.length, hasher)).toBe(each.shard);
      }
    }
  });

  test('a split has the halves of the model', () => {
    for (const shards of levels.slice(0, -1)) {
      for (const parent of shards) {
        const upper = must(parent.halves[1], 'an upper half');
        expect(upperHalf(parent.shard, shards.length)).toBe(upper.shard);
        const halves = numbersOf(parent.halves);
        for (const half of halves) expect(halvesWith(half, 2 * shards.length)).toEqual(halves);
      }
    }
  });

  test('ancestors and descendants match the model', () => {
    for (const [depth, shards] of levels.entries()) {
      const ancestors: number[] = [];
      for (const ancestor of shards) {
        const descendants = numbersOf(divide([ancestor], () => true));
        expect(descendantsAt(initialCount, ancestor, DEPTH)).toEqual(descendants);
        for (const shard of descendants) ancestors[shard] = ancestor.shard;
      }
      expect(ancestors.map((_, shard) => ancestorAmong(shard, shards.length))).toEqual(ancestors);
      expect(inheritValues(numbersOf(shards), DEPTH - depth)).toEqual(ancestors);
    }
  });

  test.each([1, 2, 3])('keys are located after random splits that the config lacks (seed %i)', (seed) => {
    const random = new Prng(seed);
    for (const [configDepth, listed] of levels.entries()) {
      const config = { shardCount: listed.length, depth: configDepth };
      const shards = divide(listed, () => random.below(3) > 0);
      const map = new ShardMap(config);
      for (const { shard, depth } of shards)
        for (let at = configDepth; at < depth; at++)
          map.split({ shard: shard % (initialCount << at), depth: at });
      expect(map.covering()).toEqual(shards.map(({ shard, depth }) => ({ shard, depth })));
      for (const { shard, depth, keys } of shards) {
        for (const { key } of keys) {
          expect(map.locate(key, hasher)).toEqual({ shard, depth });
        }
      }
    }
  });
});

test('impossible depths are rejected, including those at which a shift wraps around', () => {
  expect([doublesTo(4, 12, 1), doublesTo(4, 2, -1), doublesTo(4, 4, 32)]).toEqual([false, false, false]);
});
