import { assert, DecodeError, NewerFormatError, Reader, unreachable, Writer } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import {
  backupLimits,
  type CopyRequestBody,
  depthOfField,
  ENTRY_FORMAT,
  EntryBody,
  type EntryHead,
  entryBodyOf,
  everyShard,
  isBackupRead,
  isSupportedFormat,
  limits,
  MoveAnswer,
  type MoveReply,
  type Read,
  readBackupRequest,
  readEntryHead,
  readMoveEntry,
  readSplitEntry,
  readTimeBody,
  type ShardDigests,
  Status,
  shardOfField,
  type TimeShare,
  writeMoveOutcome,
  writeRefused,
  writeStatus,
} from '@flotilla/wire';
import { BackupTable } from './backup/backup-table.ts';
import { BatchApplier, writeRestoring } from './commands/batch.ts';
import { isWellFormedBatch } from './commands/batch-validation.ts';
import { Executor } from './commands/executor.ts';
import { MergedScan } from './commands/merged-scan.ts';
import { Prefetcher } from './commands/prefetcher.ts';
import { executeRead, type ReadContext } from './commands/shard-reads.ts';
import { timeEntry } from './entries.ts';
import { ItemWriter } from './items/item-writer.ts';
import { MoveApplier } from './moves/applier.ts';
import { ChangeIndex } from './moves/change-index.ts';
import { CopyReader } from './moves/copy-reader.ts';
import { Purge } from './moves/purge.ts';
import { MoveSource } from './moves/source.ts';
import { MoveTarget } from './moves/target.ts';
import { countExpired, findNextDue, removeExpired } from './records/expiry.ts';
import { getU53, setU53 } from './records/fields.ts';
import { GROUP_SHARD, GroupKind, KeySpace, kindPrefixEnd } from './records/keys.ts';
import { RecordTable } from './records/record-table.ts';
import { RestoreApplier } from './restore/applier.ts';
import { loadMarker } from './restore/marker.ts';
import { SessionTable } from './sessions/session-table.ts';
import { type Shard, ShardState } from './shards/shard.ts';
import { ShardLookup } from './shards/shard-lookup.ts';
import { readShard, writeShard } from './shards/shard-record.ts';
import { isKnown, type ShardLoad, type ShardStatus, statusOf } from './shards/shard-status.ts';
import { ShardTable } from './shards/shard-table.ts';
import { SplitApplier } from './split/applier.ts';
import { loadSplitPoints } from './split/split-points.ts';
import { SystemItems } from './system/system-items.ts';
import { ReservationGate } from './transactions/admission.ts';
import { TransactionApplier, type TransactionCounts } from './transactions/applier.ts';
import { TransactionTable } from './transactions/transaction-table.ts';
import { PollReader } from './watch/poll-reader.ts';
import { WatchTable } from './watch/watch-table.ts';

/**
 * The deterministic state machine of a data group. Results depend only on the entry, the stored state and the
 * constants of the entry format, never on a clock, a setting or randomness. Replicas that applied the same
 * log therefore hold identical bytes, even across restarts.
 *
 * `apply` does not throw on an undecodable or invalid entry; all replicas reject it in the same way. Only a
 * newer format, in an entry or in the stored state, or a storage failure stops the replica.
 */

export interface DataGroupOptions {
  readonly gid: number;
  readonly store: StateStore;
  /**
   * Prefix of all keys. Identifies the group, its incarnation and the replica generation. Never appears in
   * values.
   */
  readonly prefix: Uint8Array;
  readonly hasher: Hasher;
  /** The cluster's shard count at depth 0, which never changes. */
  readonly shardCount: number;
  /** Size limit of the session row cache. */
  readonly rowCacheBytes?: number;
  /** Size limit for the items of one page or delta. A single item or revision may exceed it. */
  readonly pieceBytes?: number;
  /** Counters to increment, shared by the groups of a store. */
  readonly transactionCounts?: TransactionCounts;
}

/** The group record: format u8 · last timestamp u53. */
const GROUP_BYTES = 9;
const ROW_CACHE_BYTES = 8 * 1024 * 1024;

export class DataGroup {
  readonly transactions: TransactionTable;
  readonly reservations: ReservationGate;
  readonly polls: PollReader;
  readonly backups: BackupTable;
  readonly prefetcher: Prefetcher;
  readonly #gid: number;
  readonly #store: StateStore;
  readonly #shards: ShardTable;
  readonly #lookup: ShardLookup;
  readonly #records: RecordTable;
  readonly #sessions: SessionTable;
  readonly #batches: BatchApplier;
  readonly #watches: WatchTable;
  readonly #systemItems: SystemItems;
  readonly #changes: ChangeIndex;
  readonly #purge: Purge;
  readonly #moves: MoveApplier;
  readonly #splits: SplitApplier;
  readonly #groupKey: Uint8Array;
  readonly #shardHead: Uint8Array;
  readonly #writer: Writer = new Writer(256);
  #lastTimestamp = 0;
  #storedTimestamp = 0;
  #format: number = ENTRY_FORMAT;
  #storedFormat: number = ENTRY_FORMAT;
  /** First shard of the next time entry. Rotates so that busy shards cannot starve the others. */
  #nextExpiryShard = 0;

  constructor(options: DataGroupOptions) {
    assert(
      options.shardCount > 0 && options.shardCount <= limits.shardCountMax,
      () => `${options.shardCount} shards (1 to ${limits.shardCountMax} are allowed)`,
    );
    const { store, hasher } = options;
    const keys = new KeySpace(options.prefix.slice());
    this.#gid = options.gid;
    this.#store = store;
    this.#changes = new ChangeIndex(store);
    const writer = new ItemWriter(store, hasher, this.#changes);
    this.#records = new RecordTable(store, hasher, writer);
    const rowCacheBytes = options.rowCacheBytes ?? ROW_CACHE_BYTES;
    this.#sessions = new SessionTable(store, hasher, writer, rowCacheBytes);
    this.#purge = new Purge(store, keys);
    this.#groupKey = keys.head(GROUP_SHARD, 0, GroupKind.group);
    this.#shardHead = keys.head(GROUP_SHARD, 0, GroupKind.shard);
    this.#shards = new ShardTable(options.shardCount, keys);
    this.#lookup = new ShardLookup(options.gid, this.#shards);
    this.prefetcher = new Prefetcher(store, this.#lookup);
    const executor = new Executor(store, this.#records);
    const systemItems = new SystemItems(store, hasher, writer);
    this.#systemItems = systemItems;
    this.#watches = new WatchTable(systemItems);
    this.polls = new PollReader(this.#lookup, this.#shards);
    this.transactions = new TransactionTable(systemItems);
    this.reservations = new ReservationGate(this.#shards, this.transactions);
    const transactions = new TransactionApplier({
      store,
      shards: this.#shards,
      records: this.#records,
      sessions: this.#sessions,
      table: this.transactions,
      counts: options.transactionCounts,
      format: () => this.#format,
    });
    const restores = new RestoreApplier({
      hasher,
      shardCount: options.shardCount,
      records: this.#records,
      items: systemItems,
      watches: this.#watches,
    });
    this.#batches = new BatchApplier(
      this.#lookup,
      options.shardCount,
      this.#sessions,
      executor,
      transactions,
      this.#watches,
      restores,
      hasher,
    );
    this.backups = new BackupTable(
      store,
      this.#shards,
      this.#purge,
      options.pieceBytes ?? backupLimits.pageBytes,
      () => this.#lastTimestamp,
    );
    const pieceBytes = options.pieceBytes ?? limits.importPieceBytes;
    const source = new MoveSource(this.#changes, new CopyReader(store, hasher, this.#changes, pieceBytes));
    const target = new MoveTarget(
      store,
      hasher,
      writer,
      () => this.#format,
      (shard) => this.#loadServing(shard),
    );
    this.#moves = new MoveApplier(this.#shards, this.#sessions, this.#purge, source, target);
    this.#splits = new SplitApplier({
      store,
      writer,
      shards: this.#shards,
      sessions: this.#sessions,
      items: systemItems,
      transactions: this.transactions,
      purge: this.#purge,
      activated: (shard) => this.#loadServing(shard),
    });
  }

  /** Rebuilds in-memory state from storage, discarding unflushed changes. Must be called first. */
  load(): void {
    this.#shards.clear();
    this.#sessions.clear();
    this.transactions.clear();
    this.#lastTimestamp = 0;
    this.#storedTimestamp = 0;
    this.#format = ENTRY_FORMAT;
    this.#storedFormat = ENTRY_FORMAT;
    const group = this.#store.get(this.#groupKey);
    if (group !== undefined) {
      const format = group[0];
      if (!isSupportedFormat(format)) {
        throw new NewerFormatError(
          `the state of group ${this.#gid} has format ${format} and needs a newer version of Flotilla`,
          { format },
        );
      }
      this.#format = format;
      this.#storedFormat = format;
      this.#lastTimestamp = getU53(group, 1);
      this.#storedTimestamp = this.#lastTimestamp;
    }
    const head = this.#shardHead;
    const shardCount = this.#shards.countMax(this.#format);
    this.#store.scan(head, kindPrefixEnd(head), (key, value) => {
      const number = (key[head.length] as number) * 256 + (key[head.length + 1] as number);
      assert(number < shardCount, () => `stored shard ${number} is out of range for ${shardCount} shards`);
      readShard(value, this.#shards.getOrCreate(number));
      return true;
    });
    for (const shard of this.#shards.known) {
      if (shard.state === ShardState.serving) this.#loadServing(shard);
    }
    this.#purge.sweep(this.#shards);
  }

  /** Rebuilds the in-memory state of a serving shard from its items, after a load, a move or a split. */
  #loadServing(shard: Shard): void {
    findNextDue(this.#store, shard, 0);
    if (this.#format === ENTRY_FORMAT) return;
    this.transactions.load(shard);
    this.#watches.load(shard);
    loadMarker(this.#systemItems, shard);
    loadSplitPoints(this.#store, shard);
  }

  /** The names of the feeds whose readers have something to learn from the last entry. */
  get changedFeeds(): ReadonlySet<string> {
    return this.#watches.changed;
  }

  /** The format whose rules apply follows. Only an upgrade entry raises it, so all replicas switch at one index. */
  get format(): number {
    return this.#format;
  }

  /** Highest log time applied. */
  get lastStamp(): number {
    return this.#lastTimestamp;
  }

  /** Highest log time of the group or any shard. A shard may come from a group whose log time is ahead. */
  get newestTime(): number {
    let newest = this.#lastTimestamp;
    for (const { timeFloor } of this.#shards.known) if (timeFloor > newest) newest = timeFloor;
    return newest;
  }

  /**
   * Applies the entry at a log index. If `out` is given, writes one result per command of a batch, or the
   * `MoveOutcome` of a move step. Throws `NewerFormatError` before changing any state.
   */
  apply(index: number, entry: Uint8Array, out: Writer | undefined): void {
    this.#watches.beginEntry();
    // Raft's own entries are empty.
    if (entry.length === 0) return;
    const format = entry[0];
    if (!isSupportedFormat(format)) {
      throw new NewerFormatError(
        `entry ${index} of group ${this.#gid} has format ${format} and needs a newer version of Flotilla`,
        { index, format },
      );
    }
    const head = tryDecode(() => readEntryHead(entry));
    if (head === undefined) return;
    const kind = entryBodyOf(head);
    if (kind === undefined || (format > this.#format && kind !== EntryBody.upgrade)) {
      refuseAll(head.count, out);
      return;
    }
    switch (kind) {
      case EntryBody.clientBatch:
        this.#applyBatch(entry, head, out);
        break;
      case EntryBody.time:
        this.#applyTime(index, entry, head);
        break;
      case EntryBody.move:
        this.#applyMove(index, entry, head, out);
        break;
      case EntryBody.backup:
        this.#applyBackup(index, entry, head, out);
        break;
      case EntryBody.split:
        this.#applySplit(index, entry, head);
        break;
      case EntryBody.upgrade:
        this.#format = Math.max(this.#format, format);
        break;
      default:
        unreachable(kind);
    }
    this.#watches.endEntry();
    this.#sessions.endEntry();
  }

  #advance(head: EntryHead): void {
    if (head.stamp > this.#lastTimestamp) this.#lastTimestamp = head.stamp;
  }

  #applyBatch(entry: Uint8Array, head: EntryHead, out: Writer | undefined): void {
    if (!isWellFormedBatch(entry, head.bodyAt, head.count)) {
      refuseAll(head.count, out);
      return;
    }
    this.#advance(head);
    this.#batches.apply(entry, head, this.#lastTimestamp, out);
  }

  #applyTime(index: number, entry: Uint8Array, head: EntryHead): void {
    const shares = tryDecode(() => readTimeBody(new Reader(entry, head.bodyAt)));
    if (shares === undefined) return;
    this.#advance(head);
    this.#sessions.flush();
    let left = limits.removedBytes;
    let watchItemsLeft: number = limits.timeEntryItems;
    for (const share of shares) {
      const shard = this.#shards.get(share.shard);
      if (shard === undefined || !mayExpire(shard)) continue;
      const now = this.#now(shard);
      this.backups.expire(shard, now, index);
      left -= removeExpired(
        this.#store,
        this.#records,
        this.#sessions,
        shard,
        now,
        this.#format,
        share.items,
        left,
      );
      watchItemsLeft -= this.#watches.expire(shard, now, watchItemsLeft);
      if (left <= 0) return;
    }
  }

  #applyBackup(index: number, entry: Uint8Array, head: EntryHead, out: Writer | undefined): void {
    const step = tryDecode(() => readBackupRequest(new Reader(entry, head.bodyAt)));
    if (step === undefined || isBackupRead(step)) return;
    this.#advance(head);
    this.backups.apply(index, step, out);
  }

  #applySplit(index: number, entry: Uint8Array, head: EntryHead): void {
    const step = tryDecode(() => readSplitEntry(new Reader(entry, head.bodyAt)));
    if (step === undefined) return;
    this.#advance(head);
    this.#splits.apply(index, step);
  }

  #applyMove(index: number, entry: Uint8Array, head: EntryHead, out: Writer | undefined): void {
    const step = tryDecode(() => {
      const from = new Reader(entry, head.bodyAt);
      const read = readMoveEntry(from);
      from.expectEnd();
      return read;
    });
    if (step === undefined) {
      if (out !== undefined) writeMoveOutcome(out, { answer: MoveAnswer.stale });
      return;
    }
    this.#advance(head);
    const outcome = this.#moves.apply(index, step, this.#lastTimestamp, this.#format, out !== undefined);
    this.#watches.afterMove(this.#shards.get(step.shard));
    if (out !== undefined) writeMoveOutcome(out, outcome);
  }

  /**
   * Returns the shard's log time, which never decreases, even after a move to a group whose time is behind.
   */
  #now(shard: Shard): number {
    return Math.max(shard.timeFloor, this.#lastTimestamp);
  }

  /**
   * Reports that the state is durable up to `index`, and deletes the generations that those entries dropped.
   */
  durable(index: number): void {
    this.#purge.durable(index);
  }

  get awaitsDurable(): boolean {
    return this.#purge.isWaiting;
  }

  /** Handles a request from a move's target, using this replica's applied state. */
  answer(request: CopyRequestBody): MoveReply {
    this.#sessions.flush();
    return this.#moves.answer(request);
  }

  /** Writes the state that `apply` buffered in memory. Called before the storage transaction ends. */
  flush(): void {
    this.#sessions.flush();
    const writer = this.#writer;
    for (const shard of this.#shards.known) {
      if (!shard.dirty) continue;
      writer.reset();
      writeShard(writer, shard);
      this.#store.put(shard.key, writer.finish());
      shard.dirty = false;
    }
    if (this.#storedTimestamp === this.#lastTimestamp && this.#storedFormat === this.#format) return;
    const group = new Uint8Array(GROUP_BYTES);
    group[0] = this.#format;
    setU53(group, 1, this.#lastTimestamp);
    this.#store.put(this.#groupKey, group);
    this.#storedFormat = this.#format;
    this.#storedTimestamp = this.#lastTimestamp;
  }

  /** Total size of the expired records looked up. The size of a get response does not reflect this work. */
  get expiredBytesRead(): number {
    return this.#records.expiredBytes;
  }

  /** Executes one read on the applied state and writes one result. */
  read(read: Read, out: Writer, context?: ReadContext): void {
    if (read.otherShards !== undefined) {
      this.#readMerged(read, out, context);
      return;
    }
    const shard = this.#admitRead(read.shard, read.epoch, out);
    if (shard === undefined) return;
    const before = out.length;
    executeRead(this.#store, this.#records, shard, read, this.#now(shard), context, out);
    shard.operations++;
    shard.trafficBytes += read.key.length + out.length - before;
  }

  /** Whatever stands in the way of one shard, the client learns it from a scan of that shard alone. */
  #readMerged(read: Read, out: Writer, context: ReadContext | undefined): void {
    const before = out.length;
    const shards: Shard[] = [];
    const isAdmitted = everyShard(read, (field, epoch) => {
      const shard = this.#admitRead(field, epoch, out);
      return shard !== undefined && shards.push(shard) > 0;
    });
    if (
      isAdmitted &&
      new MergedScan(this.#store, read, (shard) => this.#now(shard), context).run(shards, out)
    ) {
      for (const shard of shards) shard.operations++;
      return;
    }
    out.length = before;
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

  /** Returns the earliest log time at which an item may expire, or undefined if none will. */
  dueAt(): number | undefined {
    let dueAt = Number.POSITIVE_INFINITY;
    for (const shard of this.#shards.known) {
      if (!mayExpire(shard)) continue;
      // Expiry uses the shard's own time if that is ahead of the group's.
      const next = Math.min(shard.nextDue, upkeepDueAt(shard));
      const due = next <= shard.timeFloor ? 0 : next;
      if (due < dueAt) dueAt = due;
    }
    return dueAt === Number.POSITIVE_INFINITY ? undefined : dueAt;
  }

  /** Returns the time entry for the leader to propose, or undefined if nothing has expired by `stamp`. */
  timeEntry(stamp: number): Uint8Array | undefined {
    this.#sessions.flush();
    const shares: TimeShare[] = [];
    let left: number = limits.timeEntryItems;
    const { known } = this.#shards;
    const first = known.findIndex((shard) => shard.number >= this.#nextExpiryShard);
    for (let turn = 0; turn < known.length && left > 0; turn++) {
      const shard = known[(Math.max(first, 0) + turn) % known.length] as Shard;
      const now = Math.max(stamp, this.#now(shard));
      if (!mayExpire(shard)) continue;
      const items = this.#countDue(shard, now, left);
      if (items > 0) shares.push({ shard: shard.number, items });
      left -= items;
    }
    if (shares[0] === undefined) return undefined;
    // Only the first shard is guaranteed progress: large records may exhaust the entry's byte budget.
    this.#nextExpiryShard = shares[0].shard + 1;
    return timeEntry(shares, stamp);
  }

  /** Feeds, events and marks do not use the item limit of a time entry, so together they count as one item. */
  #countDue(shard: Shard, now: number, itemsMax: number): number {
    const upkeep = upkeepDueAt(shard) <= now ? 1 : 0;
    if (shard.nextDue > now) return upkeep;
    const items = countExpired(this.#store, shard, now, this.#format, itemsMax);
    // `nextDue` was stale: the record has since been deleted or lost its expiry.
    if (items === 0) findNextDue(this.#store, shard, shard.nextDue);
    return Math.max(items, upkeep);
  }

  /** Returns undefined for a shard that this group has never seen (Absent with fence 0). */
  shard(number: number): ShardStatus | undefined {
    const shard = this.#shards.get(number);
    return shard !== undefined && isKnown(shard) ? statusOf(shard) : undefined;
  }

  /** Returns the ID of the backup that is being restored into a shard of this group. */
  restoring(number: number): string | undefined {
    return this.#shards.get(number)?.restoring;
  }

  /** Yields all known shards in ascending order. */
  *shards(): Generator<ShardStatus> {
    for (const shard of this.#shards.known) if (isKnown(shard)) yield statusOf(shard);
  }

  /**
   * Yields this replica's load counters for each serving shard, counted since `load`. Used for load
   * balancing.
   */
  *loads(): Generator<ShardLoad> {
    for (const { number, state, epoch, operations, trafficBytes } of this.#shards.known) {
      if (state === ShardState.serving) yield { shard: number, epoch, operations, bytes: trafficBytes };
    }
  }

  /** Writes the log time and all shard records, which include their digests. Equal on all replicas at equal indexes. */
  writeSummary(out: Writer): void {
    this.#sessions.flush();
    out.u53(this.#lastTimestamp);
    for (const shard of this.#shards.known) {
      if (!isKnown(shard)) continue;
      out.u16(shard.number);
      writeShard(out, shard);
    }
  }

  /** Returns the digests of a shard's records and session rows, or undefined if this group has no copy. */
  digest(number: number): ShardDigests | undefined {
    const shard = this.#shards.get(number);
    if (shard === undefined || shard.state === ShardState.absent) return undefined;
    this.#sessions.flush();
    return { records: shard.records.value(), rows: shard.rows.value() };
  }
}

/** A restore needs the records that it has loaded, expired or not, to match the backup's digest. */
function mayExpire({ state, restoring }: Shard): boolean {
  return state === ShardState.serving && restoring === undefined;
}

/** When a feed, an event or the mark of the shard expires next. */
function upkeepDueAt({ feeds, mark }: Shard): number {
  return Math.min(
    feeds?.dueAt ?? Number.POSITIVE_INFINITY,
    mark?.fields.expiresAt ?? Number.POSITIVE_INFINITY,
  );
}

/** Returns the result of `read`, or undefined on a decode error. */
function tryDecode<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

function refuseAll(count: number, out: Writer | undefined): void {
  if (out === undefined) return;
  for (let at = 0; at < count; at++) writeRefused(out, 'the batch cannot be decoded');
}
