import { DecodeError, Reader } from '@flotilla/base';
import type { DryRun, StateStore } from '@flotilla/ports';
import {
  CheckKind,
  type Command,
  decodeTransactionCommand,
  EntryBody,
  emptyCommand,
  emptyRead,
  entryBodyOf,
  isFeedOp,
  isKeyRead,
  isSupportedFormat,
  isTransactionOp,
  limits,
  Op,
  type Part,
  partsOf,
  ReadKind,
  readBatchHead,
  readCommand,
  readEntryHead,
  readRead,
  readTimeBody,
  shardOfField,
} from '@flotilla/wire';
import type { GroupReader } from '../group/group-reader.ts';
import type { GroupRecord } from '../group/group-record.ts';
import { expiredNames } from '../records/expiry.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import { rangeDeleteKeys } from './executor.ts';

/** A few milliseconds of work for all dry runs of a batch. */
const CACHE_BUDGET_BYTES = 4_194_304;

interface Wanted {
  readonly keys: Uint8Array[];
  readonly dryRuns: DryRun[];
}

/**
 * Tells the state store what a batch is about to read, while reads wait for the disk. This changes no state, and no result
 * depends on it. Each method returns true if it will call `done`, and false if there is nothing to wait for.
 */
export class Prefetcher {
  readonly #store: StateStore;
  readonly #shards: ShardTable;
  readonly #group: GroupRecord;
  readonly #reader: GroupReader;

  constructor(store: StateStore, shards: ShardTable, group: GroupRecord, reader: GroupReader) {
    this.#store = store;
    this.#shards = shards;
    this.#group = group;
    this.#reader = reader;
  }

  get isActive(): boolean {
    return this.#store.isCold === true;
  }

  entries(entries: readonly { readonly data: Uint8Array }[], done: () => void): boolean {
    return this.#prefetch(done, (wanted) => {
      const command = emptyCommand();
      for (const { data } of entries) {
        const head = isSupportedFormat(data[0]) ? readEntryHead(data) : undefined;
        if (head === undefined) continue;
        const from = new Reader(data, head.bodyAt);
        if (entryBodyOf(head) === EntryBody.time) this.#addExpiry(wanted, from, head.stamp);
        if (entryBodyOf(head) !== EntryBody.clientBatch) continue;
        readBatchHead(from);
        for (let left = head.count; left > 0; left--) {
          readCommand(from, command);
          this.#addCommand(wanted, command);
        }
      }
    });
  }

  /** Prefetches for the `count` encoded reads that start at `at`. */
  reads(body: Uint8Array, at: number, count: number, done: () => void): boolean {
    return this.#prefetch(done, ({ keys, dryRuns }) => {
      const from = new Reader(body, at);
      const read = emptyRead();
      const cacheBudget = { bytes: CACHE_BUDGET_BYTES };
      for (let left = count; left > 0; left--) {
        readRead(from, read);
        const shard = this.#serving(read.shard);
        if (shard === undefined) continue;
        const key = keyUnder(shard.recordHead, read.key);
        if (read.kind === ReadKind.exists) dryRuns.push((view) => view.getHead?.(key));
        else if (isKeyRead(read.kind)) keys.push(key);
        else dryRuns.push(this.#reader.dryRun({ ...read }, cacheBudget));
      }
    });
  }

  /** Prefetches what the leader reads when it searches for the items that expire by `stamp`. */
  dueItems(stamp: number, done: () => void): boolean {
    return this.#prefetch(done, ({ dryRuns }) => {
      const due = this.#shards.known.filter(
        ({ state, nextDue }) => state === ShardState.serving && nextDue <= stamp,
      );
      const itemsMax = Math.ceil(limits.timeEntryItems / due.length);
      for (const shard of due)
        dryRuns.push((view) => expiredNames(view, shard, stamp, this.#group.format, itemsMax));
    });
  }

  #prefetch(done: () => void, collect: (wanted: Wanted) => void): boolean {
    if (!this.isActive) return false;
    const wanted: Wanted = { keys: [], dryRuns: [] };
    try {
      collect(wanted);
    } catch (error) {
      // The batch is refused when it is evaluated.
      if (!(error instanceof DecodeError)) throw error;
    }
    if (wanted.keys.length + wanted.dryRuns.length === 0) return false;
    return this.#store.prefetch?.(wanted.keys, done, wanted.dryRuns) ?? false;
  }

  #serving(field: number): Shard | undefined {
    const shard = this.#shards.get(shardOfField(field));
    return shard?.state === ShardState.serving ? shard : undefined;
  }

  #addCommand(wanted: Wanted, command: Command): void {
    const { op, key, value } = command;
    const shard = this.#serving(command.shard);
    // The key of a feed command is the leader's stamp.
    if (shard === undefined || isFeedOp(op)) return;
    if (isTransactionOp(op)) {
      for (const part of partsOf(decodeTransactionCommand(op, value))) this.#addPart(wanted, part);
    } else if (op === Op.deleteRange) {
      wanted.dryRuns.push(rangeRun(shard, key, value, rangeDeleteKeys(command), false));
    } else if (key.length > 0) wanted.keys.push(keyUnder(shard.recordHead, key));
  }

  #addPart({ keys, dryRuns }: Wanted, part: Part): void {
    const shard = this.#serving(part.shard);
    if (shard === undefined) return;
    for (const check of part.checks) {
      if (check.kind === CheckKind.range)
        dryRuns.push(rangeRun(shard, check.key, check.to, check.count, true));
      else keys.push(keyUnder(shard.recordHead, check.key));
    }
    for (const { key } of part.writes) keys.push(keyUnder(shard.recordHead, key));
  }

  #addExpiry({ dryRuns }: Wanted, body: Reader, stamp: number): void {
    for (const share of readTimeBody(body)) {
      const shard = this.#serving(share.shard);
      if (shard === undefined) continue;
      dryRuns.push((view) => {
        const now = Math.max(stamp, this.#group.timeOf(shard));
        let bytes = 0;
        for (const name of expiredNames(view, shard, now, this.#group.format, share.items))
          if (bytes < limits.removedBytes) bytes += view.get(keyUnder(shard.recordHead, name))?.length ?? 0;
      });
    }
  }
}

/** Reads `count` records and the next one. An empty `to` is the end of the shard. */
function rangeRun(
  { recordHead }: Shard,
  from: Uint8Array,
  to: Uint8Array,
  count: number,
  isLazy: boolean,
): DryRun {
  const end = to.length === 0 ? kindPrefixEnd(recordHead) : keyUnder(recordHead, to);
  return (view) => {
    let left = count;
    let bytes = 0;
    const visit = (_key: Uint8Array, record: Uint8Array): boolean => {
      const goesOn = left-- > 0 && bytes < limits.removedBytes;
      bytes += record.length;
      return goesOn;
    };
    view.scan(keyUnder(recordHead, from), end, visit, { isLazy });
  };
}
