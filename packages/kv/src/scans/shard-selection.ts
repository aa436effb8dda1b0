import type { Shard } from '../shards/shard.ts';

/**
 * The shards that merged scans name. It is valid until the next entry is applied, and holds whatever would otherwise cost each
 * cached scan a pass over the shards.
 */
export class ShardSelection {
  readonly shards: readonly Shard[];
  /** The shards in which transactions hold locks. */
  readonly locked: readonly Shard[];
  /** The scans that the load counters of the shards do not include yet. */
  uncountedScans = 0;

  constructor(shards: readonly Shard[]) {
    this.shards = shards;
    this.locked = shards.filter(
      ({ transactions }) => transactions !== undefined && transactions.intents.size > 0,
    );
  }

  countScans(): void {
    for (const shard of this.shards) shard.operations += this.uncountedScans;
    this.uncountedScans = 0;
  }
}
