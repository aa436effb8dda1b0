import type { DataGroup } from '@flotilla/kv';
import { limits } from '@flotilla/wire';

/**
 * Limits the range deletes in flight on a leader by the number of keys that they can affect; the client
 * retries the rest. They are the only small commands that cause much work, and a replica applies all
 * committed entries in one turn.
 */
export class RangeDeletes {
  /** Keys reserved by batches in flight. Each batch releases its share when it ends. */
  keys = 0;

  admit(group: DataGroup, shard: number, keysMax: number): boolean {
    // An empty range has a cost too.
    const keys = 1 + Math.min(keysMax, group.shard(shard)?.recordCount ?? 0);
    if (this.keys + keys > limits.rangeDeleteKeysInFlight) return false;
    this.keys += keys;
    return true;
  }
}
