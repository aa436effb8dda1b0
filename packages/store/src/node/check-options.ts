import { UsageError } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import type { StoreOptions } from '../ports.ts';

export function checkOptions(options: StoreOptions): void {
  const { shardCount, bootstrap } = options;
  if (!Number.isInteger(shardCount) || shardCount < 1 || shardCount > limits.shardCountMax) {
    throw new UsageError(`${shardCount} shards: use 1 to ${limits.shardCountMax}`);
  }
  if (bootstrap === undefined) return;
  if (new Set(bootstrap).size !== bootstrap.length || bootstrap.length > limits.replicasPerGroup) {
    throw new UsageError(
      `bootstrap names 1 to ${limits.replicasPerGroup} different stores, not ${bootstrap.join(', ')}`,
    );
  }
}
