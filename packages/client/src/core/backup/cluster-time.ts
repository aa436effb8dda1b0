/** The time of a backup or a restore point (docs/internals/backups.md#choosing-and-pruning-backups). */

type Shards = readonly { readonly time: number }[];

/**
 * The log times of two groups differ by less than this.
 * @internal
 */
export const LOG_TIME_SKEW_MS = 5_000;

/** A shard may change once it has confirmed its position, so the earliest confirmation is the instant of all. */
export function clusterTimeOf(shards: Shards): number {
  return Math.min(...shards.map(({ time }) => time));
}

/** Releases before 0.5.0 recorded the client's clock. That time stays valid unless the cluster's contradicts it. */
export function correctedTime(recorded: number, shards: Shards): number {
  const time = clusterTimeOf(shards);
  return Math.abs(recorded - time) <= LOG_TIME_SKEW_MS ? recorded : time;
}
