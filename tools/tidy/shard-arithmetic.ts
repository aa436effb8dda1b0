import type { Operation, SourceFile } from './syntax.ts';
import type { Violation } from './violation.ts';

const SHARD_MAP = 'packages/wire/src/data/shard-map.ts';
const SHARD_MAP_PARTS = /^packages\/wire\/src\/data\/(?:extent|hash-layout)\.ts$/;

function isShardArithmetic({ left, operator, right }: Operation): boolean {
  const isShard = (operand: string): boolean => /^(?:[\w#]+\.)*shard(?:\.number)?$/.test(operand);
  if (/^%=?$/.test(operator))
    return isShard(left) || left.includes('hashTag(') || /shardCount|shards\.length|countAt\(/i.test(right);
  if (/^(?:<<|>>>?|\*\*)=?$/.test(operator)) return /[dD]epth|doublings/.test(right);
  // `shard + 1` iterates over the shards, and `gid * LIMIT + shard` is the key of a table.
  return (
    /^\+=?$/.test(operator) && ((isShard(left) && right !== '1') || (isShard(right) && !left.includes('*')))
  );
}

/** Only the shard map computes shard numbers. Tests, fakes and checkers compute their expectations independently. */
export function checkShardArithmetic({ path, operations }: SourceFile): readonly Violation[] {
  const isProduct =
    /^packages\/(?!testkit\/)[^/]+\/src\/(?!testing\/).*\.ts$/.test(path) && !path.endsWith('.test.ts');
  if (!isProduct || path === SHARD_MAP || SHARD_MAP_PARTS.test(path)) return [];
  return operations.filter(isShardArithmetic).map(({ line }) => ({
    file: path,
    line,
    rule: 'shard arithmetic outside the shard map',
    advice: `Use a function of @flotilla/wire/internal/shard-map, or add one to ${SHARD_MAP}`,
  }));
}
