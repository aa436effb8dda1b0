import type { DataGroup } from '@flotilla/kv';
import { limits } from '@flotilla/wire';

/**
 * Range deletes alone make much work of few bytes, and a replica applies in one turn whatever was committed by then. So
 * a leader has few of them under way, by the keys that they can find now; the others are told to come again.
 */
export class RangeDeletes {
  /** Of all batches under way; each gives back what it took when it ends. */
  keys = 0;

  admit(group: DataGroup, shard: number, keysMax: number): boolean {
    // One that finds nothing costs something, too.
    const keys = 1 + Math.min(keysMax, group.shard(shard)?.recordCount ?? 0);
    if (this.keys + keys > limits.rangeDeleteKeysInFlight) return false;
    this.keys += keys;
    return true;
  }
}
