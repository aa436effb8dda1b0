// Former names, kept for compatibility.

import type { Hasher } from '@flotilla/ports';
import { shardOf } from '@flotilla/wire';
import { type KeyRange, taggedPrefix } from './operations/range.ts';

export type {
  /** @deprecated Use `RetryReason`. */
  RetryReason as Trouble,
} from './failure.ts';

/** @deprecated Use `Routes.shards`, which knows about splits. */
export function shardsOfRange(range: KeyRange, shardCount: number, hasher: Hasher): number[] {
  const prefix = taggedPrefix(range);
  if (prefix !== undefined) return [shardOf(prefix, shardCount, hasher)];
  return Array.from({ length: shardCount }, (_, shard) => shard);
}
