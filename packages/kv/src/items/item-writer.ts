import { EMPTY_BYTES } from '@flotilla/base';
import { type Hasher, ingest, RecordCursor, type SortedRecords, type StateStore } from '@flotilla/ports';
import { ItemKind, type LiveItemKind } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import type { ChangeIndex } from '../moves/change-index.ts';
import { PinnedCopy } from '../read-snapshots/pinned-copy.ts';
import { expiryKey } from '../records/keys.ts';
import {
  encodeRecord,
  isCold,
  isExpired,
  recordExpiresAt,
  recordValue,
  recordValueBytes,
} from '../records/record-format.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardCopy } from '../shards/shard-copy.ts';
import { isEvent } from '../split/half-histories.ts';
import type { Split } from '../split/split.ts';
import { placeholderOf } from '../tiering/stub.ts';
import { RecentWrites } from '../transactions/recent-writes.ts';
import type { Feed } from '../watch/feed.ts';
import type { PreviousValue } from '../watch/history.ts';
import type { QueueFinder } from '../work-queues/queue-finder.ts';
import { addStoredHash } from './item-codec.ts';
import { ItemHandle } from './item-handle.ts';

/**
 * The only code that stores or deletes an item of a shard.
 *
 * Moves, backups, splits and watches all run while the shard keeps serving, and each must learn of every change. A missed
 * change shows much later, as a copy with the wrong digest or as a lost event. `RecordTable`, `SessionTable` and `SystemItems`
 * therefore write through this class. A caller has two duties: it advances the shard's revision first, and it passes a handle
 * that describes the item as it is stored now.
 *
 * A change takes these steps. All but step 3 test one field of the shard, and do nothing while it is undefined.
 *
 * 1. Move (`openExport`). The item's entry in the change index moves to the new revision. The former entry is found by the
 *    former revision, so this comes before step 3.
 * 2. Backup (`mark`) and snapshots (`pins`). The former bytes are saved as an image. They are read from the store, so this too
 *    comes before step 3.
 * 3. The item is stored or deleted. The digests, the counts, the expiry index, the handle, the range cache, the recent writes and
 *    the known work queues are updated with it.
 * 4. Split (`split`). If the copy has passed the item, step 3 is repeated in the halves. The other steps are not: a half has
 *    no export or mark, and it receives the parent's events as items. The removal of an event needs its former hash, so this
 *    comes before step 3.
 * 5. Watch (`feeds`). A change of a matching record appends an event. Two events cannot share a revision, so an event may
 *    advance the shard's. A write reports its event's revision as the record's version, so it reserves that revision before it
 *    encodes the record. A removal emits its event before step 1, so that its tombstone has the final revision.
 * 6. Journal (`journal`). A change of a record, an intent or a decision is appended. It takes no revision, so its order with step 5
 *    does not matter. The journal's chunks are system items, which enter this class again.
 *
 * Two consequences are easy to miss:
 *
 * - An event is a system item, so step 5 enters this class again. The recursion ends there, because only records have events.
 *   `SystemItems` has its own handle and buffers, so the record's remain valid.
 * - Session rows are written back, at the latest in the hook that ends a storage transaction, where the store must not be
 *   read. Steps 1 and 3 need only the handle, and step 2 skips rows. Step 4 does read, so `SessionTable` flushes the rows of a
 *   splitting shard at the end of each entry. `JournalTable` does the same for the last chunk of its journal.
 *
 * A list of observers for each shard would hide this order, and would add an indirect call to every write. Each observer's state
 * is also part of the shard record or of the items, so a list would have to be rebuilt after every load and transition.
 */
export class ItemWriter {
  readonly recentWrites: RecentWrites = new RecentWrites();
  readonly #store: StateStore;
  readonly #hasher: Hasher;
  readonly #changes: ChangeIndex;
  readonly #format: () => number;
  readonly #workQueues: QueueFinder | undefined;

  /** `format` returns that of the group. */
  constructor(
    store: StateStore,
    hasher: Hasher,
    changes: ChangeIndex,
    format: () => number,
    workQueues?: QueueFinder,
  ) {
    this.#store = store;
    this.#hasher = hasher;
    this.#changes = changes;
    this.#format = format;
    this.#workQueues = workQueues;
  }

  /**
   * Writes a record whose value is `head` followed by `tail`. Its version is the shard's revision afterwards. `createVersion`
   * is 0 if the key is absent or has expired. `now` is the shard's log time.
   */
  writeRecord(
    shard: Shard,
    item: ItemHandle,
    now: number,
    createVersion: number,
    expiresAt: number,
    head: Uint8Array,
    tail: Uint8Array,
  ): void {
    const { feeds } = shard;
    const { name } = item;
    const matching = feeds?.matching(name);
    if (matching !== undefined) {
      const replacesExpired = item.exists && createVersion === 0;
      if (replacesExpired) this.#emitDeletion(shard, matching, item, now);
      feeds?.takeRevision(matching);
    }
    const created = createVersion === 0 ? shard.revision : createVersion;
    const stored = encodeRecord(this.#hasher, name, shard.revision, created, expiresAt, head, tail);
    // `head` may be borrowed from the store, so this read must follow the encoding.
    const previous =
      matching !== undefined && createVersion !== 0 ? this.#previous(matching, item) : undefined;
    this.replace(shard, item, stored);
    if (matching !== undefined) feeds?.emit(matching, now, created, name, recordValue(stored), previous);
  }

  /** Removes a record, if it is stored. If it is a lock, this wakes its first waiter. */
  removeRecord(shard: Shard, item: ItemHandle, now: number): void {
    if (!item.exists) return;
    const matching = shard.feeds?.matching(item.name);
    if (matching !== undefined) this.#emitDeletion(shard, matching, item, now);
    shard.queues?.noteRemoved(item.name);
    this.replace(shard, item, undefined, !isExpired(item.expiresAt, now));
  }

  #emitDeletion({ feeds }: Shard, matching: readonly Feed[], item: ItemHandle, now: number): void {
    feeds?.takeRevision(matching);
    feeds?.emit(matching, now, 0, item.name, EMPTY_BYTES, this.#previous(matching, item));
  }

  /** Returns a copy of the stored value or stub, if a feed asks for it. */
  #previous(matching: readonly Feed[], item: ItemHandle): PreviousValue | undefined {
    const stored = matching.some(({ filter }) => filter.previous) ? this.#store.get(item.key) : undefined;
    if (stored === undefined) return undefined;
    if (isCold(stored)) return { previous: placeholderOf(stored), stub: new Uint8Array(stored) };
    return { previous: new Uint8Array(recordValue(stored)), stub: undefined };
  }

  /**
   * Stores an encoded item, or deletes the item if `stored` is undefined. The bytes must not be borrowed from the store. It
   * emits no event, so a record comes here directly only from a move or a restore. A change that reads cannot see is no recent write.
   */
  replace(shard: Shard, item: ItemHandle, stored: Uint8Array | undefined, isVisible = true): void {
    if (stored === undefined && !item.exists) return;
    const { openExport, mark, pins, split } = shard;
    if (!item.exists && item.kind === ItemKind.record) this.#workQueues?.created(shard, item.name);
    shard.dirty = true;
    if (openExport !== undefined) this.#changes.record(openExport, item, stored, shard.revision);
    if (mark !== undefined) mark.saveImage(this.#store, item);
    if (pins !== undefined && item.kind === ItemKind.record)
      PinnedCopy.saveImages(pins, this.#store, item, stored === undefined);
    if (split !== undefined) this.#mirror(shard, split, item, stored);
    this.#replaceIn(shard, item, stored);
    if (item.kind === ItemKind.record) shard.ranges?.set(shard, item.name, stored);
    if (isVisible && item.kind === ItemKind.record && shard.state === ShardState.serving)
      this.recentWrites.add(item.name);
    shard.journal?.append(item, stored, shard.revision);
  }

  /**
   * Replaces a record by its stub, or a stub by its record or by another stub. The version and the hash stay, so only steps 3
   * and 4 apply. No stub is created during an export, so a stub is older than the export and has no entry in its change index.
   */
  convert(shard: Shard, item: ItemHandle, stored: Uint8Array): void {
    shard.dirty = true;
    this.#replaceIn(shard, item, stored);
    shard.ranges?.set(shard, item.name, stored);
    if (shard.split?.hasPassed(item.kind, item.name) === true) this.#mirror(shard, shard.split, item, stored);
  }

  /** Like `replace` for each record, where the shard has none in their range. */
  insert(shard: Shard, sorted: SortedRecords): void {
    if ((shard.openExport ?? shard.mark ?? shard.pins ?? shard.split) === undefined) {
      shard.dirty = true;
      shard.ranges = undefined;
      this.#workQueues?.changed(shard);
      if (shard.state === ShardState.serving) this.recentWrites.forget();
      this.insertUnobserved(shard, sorted);
      return;
    }
    for (const record = new RecordCursor(sorted.records); record.next();)
      this.replace(shard, new ItemHandle().select(shard, ItemKind.record, record.suffix()), record.value());
  }

  /**
   * Inserts records into an empty range, with only step 3. The range is that of a half, or of a shard for which the
   * other steps would do nothing.
   */
  insertUnobserved(copy: ShardCopy, sorted: SortedRecords): void {
    if (sorted.records.length === 0) return;
    for (const record = new RecordCursor(sorted.records); record.next();) {
      const stored = record.value();
      addStoredHash(copy.records, stored);
      copy.recordCount++;
      copy.recordBytes += record.suffixLength + recordValueBytes(stored);
      if (isCold(stored)) copy.coldBytes += recordValueBytes(stored);
      const expiresAt = recordExpiresAt(stored);
      if (expiresAt !== 0) this.#indexExpiry(copy, record.suffix(), expiresAt);
    }
    ingest(this.#store, sorted);
  }

  /** Adds a session row or system item of the parent at the cursor of its split to the halves. */
  copyToHalves(parent: Shard, split: Split, kind: LiveItemKind, name: Uint8Array, stored: Uint8Array): void {
    for (const half of split.halvesOf(this.#hasher, parent, kind, name, stored)) {
      this.#replaceInHalf(split, half, new ItemHandle().select(half, kind, name), stored);
    }
  }

  #mirror(parent: Shard, split: Split, original: ItemHandle, stored: Uint8Array | undefined): void {
    const { kind, name } = original;
    if (!split.hasPassed(kind, name)) {
      if (stored !== undefined) split.noteWriteAhead(kind, name, stored);
      return;
    }
    // The half of an event depends on its payload, so a deletion looks in both.
    const halves =
      stored === undefined
        ? [split.lower, split.upper]
        : split.halvesOf(this.#hasher, parent, kind, name, stored);
    for (const half of halves) {
      const item = new ItemHandle().select(half, kind, name);
      item.describe(this.#store.get(item.key));
      if (item.exists && isEvent(item)) split.histories.noteRemoval(original, item);
      if (stored !== undefined || item.exists) this.#replaceInHalf(split, half, item, stored);
    }
  }

  #replaceInHalf(split: Split, half: ShardCopy, item: ItemHandle, stored: Uint8Array | undefined): void {
    const events = split.isUpperEvent(half, item.kind, item.name) ? split.upperEvents : undefined;
    const isRewritten = stored !== undefined && isEvent(item) && supports(this.#format(), 'ownHistories');
    const copy = isRewritten
      ? split.histories.rewrite(this.#store, this.#hasher, half, item, stored)
      : stored;
    events?.subtract(item.hashHi, item.hashLo);
    this.#replaceIn(half, item, copy);
    events?.add(item.hashHi, item.hashLo);
  }

  #replaceIn(copy: ShardCopy, item: ItemHandle, stored: Uint8Array | undefined): void {
    const formerExpiry = item.expiresAt;
    const formerLength = item.exists ? item.storedBytes : undefined;
    if (item.exists) count(copy, item, -1);
    item.describe(stored);
    if (stored === undefined) {
      this.#store.delete(item.key, formerLength);
    } else {
      count(copy, item, 1);
      this.#store.put(item.key, stored, formerLength);
    }
    const { name, expiresAt } = item;
    if (expiresAt === formerExpiry) return;
    if (formerExpiry !== 0) this.#store.delete(expiryKey(copy.expiryHead, formerExpiry, name), 0);
    if (expiresAt !== 0) this.#indexExpiry(copy, name, expiresAt);
  }

  #indexExpiry(copy: ShardCopy, name: Uint8Array, expiresAt: number): void {
    this.#store.put(expiryKey(copy.expiryHead, expiresAt, name), EMPTY_BYTES);
    if (expiresAt < copy.nextDue) copy.nextDue = expiresAt;
  }
}

/** Adds an item to the totals of a copy, or subtracts it. */
function count(copy: ShardCopy, item: ItemHandle, sign: 1 | -1): void {
  const digest = item.kind === ItemKind.record ? copy.records : copy.rows;
  if (sign > 0) digest.add(item.hashHi, item.hashLo);
  else digest.subtract(item.hashHi, item.hashLo);
  if (item.kind === ItemKind.record) {
    copy.recordCount += sign;
    copy.recordBytes += sign * (item.name.length + item.valueBytes);
    if (item.isCold) copy.coldBytes += sign * item.valueBytes;
  } else if (item.kind === ItemKind.row) {
    copy.rowCount += sign;
  }
}
