import { expect, test } from 'vitest';
import { checkShardArithmetic } from './shard-arithmetic.ts';
import { sourceFile } from './syntax.ts';

const lines = (path: string, text: string) =>
  checkShardArithmetic(sourceFile(`packages/${path}`, text)).map(({ line }) => line);

test.each([
  'hash % shardCount',
  'hasher.hash(hashTag(key)) % count',
  'home % config().shards.length',
  'plan.shard % half',
  'shard %= count',
  'count << (part.depth ?? 0)',
  'count * 2 ** depth',
  'shard.number + count',
  'count + shard',
])('%s is rejected', (text) => {
  expect(lines('kv/src/a.ts', `// ± 1\n${text};`)).toEqual([2]);
});

test.each([
  'shard + 1',
  'gid * LIMIT + shard',
  'left.shard - right.shard',
  'depth << DEPTH_SHIFT',
  'at % stores.length',
  'shard.bytes + size',
])('%s is allowed', (text) => {
  expect(lines('kv/src/a.ts', text)).toEqual([]);
});

test.each(['wire/src/data/shard-map.ts', 'kv/src/a.test.ts', 'kv/src/testing/a.ts', 'testkit/src/a.ts'])(
  '%s is exempt',
  (path) => {
    expect(lines(path, 'hash % shardCount')).toEqual([]);
  },
);
