import { compareBytes, DecodeError, must, Prng, utf8Decode, utf8Encode, Xxh64 } from '@flotilla/base';
import { expect, test } from 'vitest';
import {
  boundaryBetween,
  HASH_RULE,
  holdsKey,
  keyRule,
  nextRule,
  type SplitRule,
  splitObstacle,
} from './extent.ts';
import { hashTag } from './placement.ts';
import { ShardMap, type ShardOrigin, shardOf } from './shard-map.ts';

const hasher = new Xxh64();
const at = (key: string) => keyRule(utf8Encode(key));
const mapOf = (origins: readonly ShardOrigin[]) => new ShardMap({ shardCount: origins.length + 1, origins });
const randomKey = (random: Prng) =>
  Uint8Array.from(
    { length: 1 + random.below(5) },
    () => [0, 0x61, 0x62, 0x7b, 0x7d, 0xff][random.below(6)] as number,
  );

/** Splits the shard of a key as the controller would, if it can split. */
function splitShardOf(map: ShardMap, origins: ShardOrigin[], key: Uint8Array, wanted: SplitRule) {
  const id = map.locate(key, hasher);
  const rule = nextRule(map.extent(id.shard), id.depth, wanted);
  if (splitObstacle(map.extent(id.shard), id.depth, rule) !== undefined) return;
  map.split(id, { rule, upper: origins.push({ parent: id.shard, rule }) });
}

/** Follows a key through the list of splits, and returns each shard that held it. */
function holdersOf(origins: readonly ShardOrigin[], key: Uint8Array) {
  const holders = [0];
  let bit = 0;
  origins.forEach(({ parent, rule }, index) => {
    if (parent !== holders.at(-1)) return;
    const isGiven = rule.kind === 'key' ? key.toHex() >= rule.key : (hasher.hash(hashTag(key)) >>> bit++) & 1;
    if (isGiven) holders.push(index + 1);
  });
  return holders;
}

test.each([1, 2, 3, 4, 5, 6])('random splits agree with a plain list (seed %i)', (seed) => {
  const random = new Prng(seed);
  const origins: ShardOrigin[] = [];
  const grown = mapOf([]);
  for (let step = 0; step < 200; step++) {
    const key = randomKey(random);
    splitShardOf(grown, origins, key, step > 20 && random.chance(0.2) ? HASH_RULE : keyRule(key));
  }
  const map = mapOf(origins);
  expect(map.covering()).toEqual(grown.covering());
  expect(map.descendants({ shard: 0, depth: 0 })).toEqual(map.all());
  for (let step = 0; step < 200; step++) {
    const [from, key, last] = [0, 1, 2].map(() => randomKey(random)).sort(compareBytes) as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ];
    const id = map.locate(key, hasher);
    expect(map.lineage(id.shard, 1)).toEqual(holdersOf(origins, key));
    expect(map.all().filter(({ shard }) => holdsKey(map.extent(shard), key, hasher))).toEqual([id]);
    expect(map.covering({ from, to: Uint8Array.of(...last, 0) })).toContain(id);
    expect(map.coveringPrefix(key.subarray(0, random.below(5)), hasher)).toContain(id);
  }
});

test.each([
  ['ascending', (step: number) => step, 4_096],
  ['descending', (step: number) => 9_999 - step, 4_096 - 273],
])('4,095 %s splits reach the limit on shards', (_, numberAt, ranges) => {
  const keyAt = (step: number) => utf8Encode(String(numberAt(step)).padStart(4, '0'));
  const origins: ShardOrigin[] = [];
  const map = mapOf([]);
  for (let step = 0; step < 4_095; step++) splitShardOf(map, origins, keyAt(step), keyRule(keyAt(step)));
  expect([map.count, map.covering().length]).toEqual([4_096, ranges]);
  expect(Math.max(...map.all().map(({ depth }) => depth))).toBeLessThan(16);
  for (let step = 0; step < 4_095; step += 211)
    expect(map.lineage(map.locate(keyAt(step), hasher).shard, 1)).toEqual(holdersOf(origins, keyAt(step)));
  expect(() => splitShardOf(map, origins, utf8Encode('z'), at('z'))).toThrow(DecodeError);
});

const fourRanges = [
  { parent: 0, rule: at('m') },
  { parent: 0, rule: at('f') },
  { parent: 1, rule: at('t') },
];

test.each([
  ['', undefined, [0, 2, 1, 3]],
  ['f', 'm', [2]],
  ['e', 'm\0', [0, 2, 1]],
  ['g', 'g', []],
  ['z', 'a', []],
])('the span from %j to %j is covered by shards %j', (from, to, shards) => {
  const span = { from: utf8Encode(from), to: to === undefined ? undefined : utf8Encode(to) };
  expect(
    mapOf(fourRanges)
      .covering(span)
      .map(({ shard }) => shard),
  ).toEqual(shards);
});

test('a config adds the splits that a client has not learned from shards', () => {
  const map = mapOf(fourRanges.slice(0, 1));
  map.split({ shard: 1, depth: 0 }, { rule: at('t'), upper: 3 });
  expect(map.all().map(({ shard }) => shard)).toEqual([0, 1, 3]);
  map.extend({ shardCount: 4, origins: fourRanges });
  expect(map.covering()).toEqual(mapOf(fourRanges).covering());
});

test.each([
  ['an unknown parent', { parent: 7, rule: HASH_RULE }],
  ['a key of another shard', { parent: 0, rule: at('g') }],
  ['an existing boundary', { parent: 2, rule: at('f') }],
  ['a key that continues after a hash tag', { parent: 0, rule: at('a{b}c') }],
])('an origin with %s is refused', (_, origin) => {
  expect(() => mapOf([...fourRanges, origin])).toThrow(DecodeError);
});

test.each([
  [3, 0],
  [12, 2],
  [4_096, 12],
])('%i hashed shards after %i doublings follow the released function', (shardCount, depth) => {
  const [map, random] = [new ShardMap({ shardCount, depth }), new Prng(1)];
  for (let step = 0; step < 200; step++) {
    const key = randomKey(random);
    expect(map.locate(key, hasher)).toEqual({ shard: shardOf(key, shardCount, hasher), depth });
  }
});

test('a boundary is the shortest separator that keeps a tagged prefix together', () => {
  const between = (before: string, after: string) => boundaryBetween(utf8Encode(before), utf8Encode(after));
  expect(utf8Decode(must(between('users/lena', 'users/maria'), 'a boundary'))).toBe('users/m');
  expect(between('a', 'abc')).toEqual(utf8Encode('ab'));
  expect(between('{a}/1', '{a}/2')).toBeUndefined();
  expect(between(`${'x'.repeat(256)}1`, `${'x'.repeat(256)}2`)).toBeUndefined();
});
