import { Prng, utf8Encode } from '@flotilla/base';
import { everyShard } from '@flotilla/wire';
import { namesWholeGroup } from '@flotilla/wire/internal/group-digest';
import { expect, test } from 'vitest';
import { Harness, type HarnessOptions } from '../../testing/harness.ts';
import { boundedRange, prefixRange } from './range.ts';

const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${10_000 + at}`);

function filled(count: number, options: HarnessOptions) {
  const harness = new Harness(options).warm();
  const keys = keysOf(count);
  harness.fill(keys);
  return { harness, cluster: harness.cluster, keys };
}

/** The number of shards in each read that the stores received since the last call. */
function widths({ cluster }: Harness): (number | 'group')[] {
  const reads = cluster.reads.flatMap((seen) => seen.reads);
  cluster.seen.length = 0;
  return reads.map((read) => {
    if (namesWholeGroup(read)) return 'group';
    let count = 0;
    everyShard(read, () => ++count > 0);
    return count;
  });
}

test('a short scan takes one read per group', () => {
  const { harness, cluster, keys } = filled(3_000, { shards: 64 });
  const from = boundedRange(utf8Encode('k11000'));
  expect(harness.drain(harness.cursor(from, { limit: 100 }))).toEqual(keys.slice(1_000, 1_100));
  expect(cluster.reads.flatMap(({ reads }) => reads.map(({ limit }) => limit))).toEqual([61, 61]);
  expect(widths(harness)).toEqual(['group', 'group']);
  expect(harness.drain(harness.cursor(prefixRange(utf8Encode('k120'))))).toEqual(keys.slice(2_000, 2_100));
  expect(widths(harness)).toEqual(['group', 'group']);
});

test('a scan of all keys takes one read for a whole group', () => {
  const { harness, keys } = filled(200, { shards: 1_024 });
  expect(harness.drain(harness.cursor())).toEqual(keys);
  expect(widths(harness).sort()).toEqual(['group', 'group']);
});

test('after a move, only the list with the moved shard is read shard by shard, and only once', () => {
  const { harness, cluster, keys } = filled(200, { shards: 260 });
  cluster.shard(258).moveTo(2);
  expect(harness.drain(harness.cursor())).toEqual(keys);
  expect(widths(harness).sort()).toEqual([1, 1, 1, 128, 128, 2, 2, 'group', 'group']);
  expect(harness.drain(harness.cursor())).toEqual(keys);
  expect(widths(harness)).toEqual(['group', 'group']);
});

test('a long scan continues shard by shard after its first pages', () => {
  const { harness, keys } = filled(4_000, { shards: 8 });
  expect(harness.drain(harness.cursor())).toEqual(keys);
  expect(widths(harness)).toEqual(['group', 'group', ...Array(8).fill(1)]);
});

test.each([0, 2])('after one scan has found that shard %i moved, the next is merged again', (shard) => {
  const { harness, cluster, keys } = filled(100, { shards: 8 });
  cluster.shard(shard).moveTo(2);
  expect(harness.drain(harness.cursor())).toEqual(keys);
  expect(widths(harness)).toContain(1);
  expect(harness.drain(harness.cursor())).toEqual(keys);
  expect(widths(harness)).toEqual(['group', 'group']);
});

test('after one scan has found that the shards split, the next is merged again', () => {
  const { harness, cluster, keys } = filled(100, { shards: 4 });
  cluster.double();
  expect(harness.drain(harness.cursor())).toEqual(keys);
  expect(widths(harness)).toContain(1);
  expect(harness.drain(harness.cursor())).toEqual(keys);
  expect(widths(harness)).toEqual(['group', 'group']);
});

test('a scan finds shards at their move target while their source is down', () => {
  const { harness, cluster, keys } = filled(100, { shards: 4 });
  cluster.placements.set(1, ['s1']);
  for (const shard of [0, 2]) cluster.shard(shard).beginMove(7, 2);
  cluster.pushConfig();
  harness.time.advance(100);
  for (const shard of [0, 2]) cluster.freezeConfigOf(shard);
  for (const shard of [0, 2]) cluster.shard(shard).activate();
  cluster.store('s1').stop();
  expect(harness.drain(harness.cursor())).toEqual(keys);
});

test('a declined page keeps its deadline', () => {
  const { harness, cluster } = filled(100, { shards: 4 });
  cluster.shard(2).beginMove(7, 2);
  cluster.shard(2).freeze();
  const leader = cluster.leaders.get(1) as string;
  cluster.leaders.set(1, '');
  harness.time.set(600, () => cluster.leaders.set(1, leader));
  const startedMs = harness.time.monoMs();
  const cursor = harness.cursor(boundedRange(), { timeoutMs: 2_000 });
  expect(harness.drain(cursor)).toEqual([]);
  expect(cursor.failure?.message).toContain('shard 2');
  expect(harness.time.monoMs() - startedMs).toBeLessThan(2_100);
});

test.each([1, 2, 3])('random scans agree with a model while shards move and split (seed %i)', (seed) => {
  const random = new Prng(seed);
  for (let round = 0; round < 25; round++) {
    const options = { shards: 1 + random.below(12) };
    const { harness, cluster, keys } = filled(random.below(2_500), options);
    // A run of keys in one shard takes several merged pages.
    const run = keysOf(random.below(200)).map((key) => `k105{tag}${key}`);
    harness.fill(run);
    const disturb = (): void => {
      const shard = cluster.shard(random.below(cluster.shards.length));
      if (
        random.chance(0.1) &&
        cluster.shards.length < 24 &&
        cluster.shards.every(({ move }) => move === undefined)
      ) {
        cluster.double();
      } else if (random.chance(0.2)) {
        shard.gaps++;
      } else if (shard.move === undefined) {
        shard.beginMove(7, 3 - shard.owner);
        shard.freeze();
        harness.time.set(random.below(60), () => shard.activate());
      }
      if (random.chance(0.3)) cluster.pushConfig();
    };
    for (const store of cluster.stores.values()) {
      store.script = () => {
        if (random.chance(0.15)) disturb();
        return random.chance(0.05) ? 'break' : 'serve';
      };
    }
    const reverse = random.chance(0.5);
    const limit = random.chance(0.7) ? 1 + random.below(500) : Number.POSITIVE_INFINITY;
    const [from, to] = [`k${10_000 + random.below(700)}`, `k${10_500 + random.below(2_500)}`];
    const model = [...keys, ...run].filter((key) => key >= from && key < to).sort();
    const cursor = harness.cursor(boundedRange(utf8Encode(from), utf8Encode(to)), { reverse, limit });
    expect(harness.drain(cursor)).toEqual((reverse ? model.reverse() : model).slice(0, limit));
    expect(cursor.failure).toBeUndefined();
  }
});
