import type { ClusterConfig } from '@flotilla/wire';
import { keyRule } from '@flotilla/wire/internal/extent';
import { expect, test } from 'vitest';
import type { StoreReport } from '../status/report.ts';
import { findInShards } from './shards.ts';

function findingsOf(sizes: readonly number[], autoSplit = true): string[] {
  const origins = sizes
    .slice(1)
    .map((_, parent) => ({ parent, rule: keyRule(Uint8Array.of(parent >> 8, parent)) }));
  const config = {
    shards: sizes,
    groups: [{}, {}],
    origins,
    policy: { autoSplit },
  } as unknown as ClusterConfig;
  const report = { replicas: [{ serving: sizes.map((bytes, shard) => ({ shard, bytes })) }] };
  const reports = new Map([['s1', report as unknown as StoreReport]]);
  const found: string[] = [];
  findInShards({ config, groups: [], reports, addProblem: ({ what }) => found.push(what) });
  return found;
}

const shards = (count: number, bytes: number): number[] => new Array(count).fill(bytes);

test('a large range is reported only while automatic splits are off', () => {
  expect(findingsOf([1e10])).toEqual([]);
  expect(findingsOf([1e10, 1e9], false)).toEqual(['shard 0 should split, but automatic splits are off']);
});

test('a warning precedes the shard limit', () => {
  expect(findingsOf(shards(3_071, 1))).toEqual([]);
  expect(findingsOf(shards(3_072, 1))).toEqual(['the cluster has 3,072 of at most 4,096 shards']);
});

test('many empty shards are reported, unless they are a minority or await an import', () => {
  expect(findingsOf([...shards(64, 0), 1])).toEqual(['64 of 65 shards are empty']);
  for (const sizes of [[...shards(63, 0), 1], [...shards(64, 0), ...shards(65, 1)], shards(100, 0)])
    expect(findingsOf(sizes)).toEqual([]);
});
