export const SHARD_COUNT_MAX = 4_096;
