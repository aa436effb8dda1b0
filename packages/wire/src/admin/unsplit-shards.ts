import { count, listOf, record, text, type Validator } from '../control-fields.ts';

/** A key range that is large or hot, but does not split. */
export type UnsplitShard = {
  readonly shard: number;
  /** So far `disk-space`, `indivisible`, `hot-key`, `ascending-keys` or `shard-limit`. */
  readonly reason: string;
};

export const UNSPLIT_SHARDS_MAX = 64;

export const readUnsplitShards: Validator<UnsplitShard[]> = listOf(
  UNSPLIT_SHARDS_MAX,
  record<UnsplitShard>({ shard: count, reason: text }),
);
