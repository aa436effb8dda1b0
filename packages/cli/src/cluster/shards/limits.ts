export const SHARD_COUNT_MAX = 4_096;
export const SPLIT_BYTES_DEFAULT: number = 64 * 2 ** 20;
