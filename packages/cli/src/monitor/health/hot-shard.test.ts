import { utf8Encode } from '@flotilla/base';
import type { ClusterStatus, KeySample } from '@flotilla/client';
import { expect, test } from 'vitest';
import { group, status } from '../../testing/status.ts';
import { hotShardAdvice } from './hot-shard.ts';

const loaded = (hot: number, rest: number): ClusterStatus =>
  status({
    groups: [group(1, { operations: hot }), group(2, { operations: rest })],
    hottest: [{ shard: 7, gid: 1, operations: hot, cpuMs: 0, bytes: 0 }],
  });

const sample =
  (keyCount: number, tagCount: number, size = 100) =>
  async (): Promise<KeySample> => ({
    size,
    key: utf8Encode('{t}k'),
    keyCount,
    tag: utf8Encode('t'),
    tagCount,
  });

test.each([
  ['the key {t}k has 90 of 100', '', sample(90, 95)],
  ['the hash tag {t} has 95 of 100', '', sample(10, 95)],
  ['double the shard count', 'flotilla shards double --from 64 --plan', sample(10, 10)],
  ['too few requests', 'flotilla doctor', sample(3, 3, 3)],
  ['could not be sampled: denied', '', () => Promise.reject(new Error('denied'))],
])('the advice for a hot shard says "%s"', async (next, command, sampleKeys) => {
  expect(await hotShardAdvice(loaded(9_000, 1_000), sampleKeys)).toMatchObject([
    { what: 'shard 7 is too hot to balance', next: expect.stringContaining(next), command },
  ]);
});

test('a light or balanced load needs no advice', async () => {
  for (const found of [loaded(900, 0), loaded(9_000, 8_000)])
    expect(await hotShardAdvice(found, sample(90, 90))).toEqual([]);
});

test('the advice for a key range mentions no doubling, and does not repeat the status', async () => {
  const advice = async (more: Partial<ClusterStatus>, keyCount = 10): Promise<string[]> => {
    const found = await hotShardAdvice(
      { ...loaded(9_000, 0), layout: 'range', ...more },
      sample(keyCount, keyCount),
    );
    return found.map(({ next }) => next);
  };
  expect(await advice({})).toEqual([expect.stringContaining('split it now')]);
  expect(await advice({ unsplit: [{ shard: 7, reason: 'hot-key' }] }, 90)).toEqual([
    expect.stringContaining('a split cannot divide it'),
  ]);
  expect(await advice({ unsplit: [{ shard: 7, reason: 'ascending-keys' }] })).toEqual([]);
  expect(await advice({ shardCount: 1 })).toEqual([]);
});
