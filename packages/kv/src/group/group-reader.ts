import type { Writer } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import {
  depthOfField,
  everyShard,
  type Read,
  ReadKind,
  Status,
  shardOfField,
  writeStatus,
} from '@flotilla/wire';
import { writeRestoring } from '../commands/batch.ts';
import { executeCount } from '../commands/count.ts';
import { MergedScan } from '../commands/merged-scan.ts';
import { discardFrom, executeRead, type ReadContext } from '../commands/shard-reads.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';
import type { ShardLookup } from '../shards/shard-lookup.ts';
import type { GroupRecord } from './group-record.ts';

/** Finds the shards that a read names, and executes it on the applied state. */
export class GroupReader {
  readonly #store: StateStore;
  readonly #group: GroupRecord;
  readonly #lookup: ShardLookup;
  readonly #records: RecordTable;

  constructor(store: StateStore, group: GroupRecord, lookup: ShardLookup, records: RecordTable) {
    this.#store = store;
    this.#group = group;
    this.#lookup = lookup;
    this.#records = records;
  }

  read(read: Read, out: Writer, context: ReadContext | undefined): void {
    if (read.otherShards !== undefined) {
      this.#readMerged(read, out, context);
      return;
    }
    const shard = this.#admitRead(read.shard, read.epoch, out);
    if (shard === undefined) return;
    const before = out.length;
    const now = this.#group.timeOf(shard);
    if (read.kind === ReadKind.count) executeCount(this.#store, shard, read, now, context, out);
    else executeRead(this.#store, this.#records, shard, read, now, context, out);
    shard.operations++;
    shard.trafficBytes += read.key.length + out.length - before;
  }

  /**
   * Answers a scan that names several shards of this group with one page, merged in key order.
   *
   * The page covers all named shards or none. The merge fails if a shard is not served here at the named depth and epoch, if it
   * is being restored, if a transaction locks a key that the page covers, or if too much must be read before the first record.
   * A result has one status, so it cannot say which shard failed and why. The answer is then always `notMerged`. The client
   * repeats the scan with one read per shard, and each of those returns its own redirect, wait or gap.
   *
   * By the time of a failure, `out` may hold the redirect of one shard or part of a page. Both are discarded.
   */
  #readMerged(read: Read, out: Writer, context: ReadContext | undefined): void {
    const before = out.length;
    const shards: Shard[] = [];
    const isAdmitted = everyShard(read, (field, epoch) => {
      const shard = this.#admitRead(field, epoch, out);
      return shard !== undefined && shards.push(shard) > 0;
    });
    if (
      isAdmitted &&
      new MergedScan(this.#store, read, (shard) => this.#group.timeOf(shard), context).run(shards, out)
    ) {
      for (const shard of shards) shard.operations++;
      return;
    }
    discardFrom(out, before, context);
    writeStatus(out, Status.notMerged);
  }

  /** Returns the shard that a read names, or writes why it cannot be read here. */
  #admitRead(field: number, epoch: number, out: Writer): Shard | undefined {
    // Also at format 1, in which every new group and replica of a doubled cluster starts.
    const shard = this.#lookup.find(shardOfField(field), depthOfField(field), epoch, out);
    if (shard?.restoring === undefined) return shard;
    writeRestoring(out);
    return undefined;
  }
}
