import { keyAfter, type Writer } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { beginPage, endPage, type Read, ReadKind } from '@flotilla/wire';
import { stampPage } from '@flotilla/wire/internal/scan-stamps';
import {
  cutoffOf,
  EXPIRED_MAX,
  locksOf,
  noteBlocked,
  noteExpired,
  PAGE_RECORD_BYTES,
  pageLimits,
  type ReadContext,
  returnsValues,
  scannedSpan,
  writeScanned,
} from '../commands/shard-reads.ts';
import type { GroupRecord } from '../group/group-record.ts';
import { keyUnder } from '../records/keys.ts';
import { isExpired, recordExpiresAt, recordValueBytes, recordVersion } from '../records/record-format.ts';
import type { Shard } from '../shards/shard.ts';
import type { RecentWrites } from '../transactions/recent-writes.ts';
import type { Intent } from '../transactions/shard-transactions.ts';

/** Writes the page of a scan of several shards. It applies the rules of limits, expiry and locks to records in scan order. */
export class MergedPage {
  readonly store: StateView;
  readonly read: Read;
  /** The offset of the result in the output. */
  readonly begin: number;
  /** The records and bytes that still fit. */
  countLeft: number;
  bytesLeft: number;
  readonly #group: GroupRecord;
  readonly #context: ReadContext | undefined;
  readonly #out: Writer;
  readonly #countAt: number;
  readonly #clockMs: number;
  readonly #intents: Intent[] = [];
  readonly #recentWrites: RecentWrites;
  /** The expiry time is that of the records added so far. */
  readonly #stamp: { readonly index: number; expiresAt: number } | undefined;
  #count = 0;
  #expired = 0;
  #lastName: Uint8Array | undefined;

  constructor(
    store: StateView,
    group: GroupRecord,
    recentWrites: RecentWrites,
    read: Read,
    context: ReadContext | undefined,
    out: Writer,
  ) {
    const { countMax, bytesMax } = pageLimits(read);
    this.store = store;
    this.read = read;
    this.begin = out.length;
    this.countLeft = countMax;
    this.bytesLeft = bytesMax;
    this.#group = group;
    this.#recentWrites = recentWrites;
    this.#stamp = read.wantsStamp === true ? { index: recentWrites.stamp(), expiresAt: 0 } : undefined;
    this.#context = context;
    this.#out = out;
    this.#countAt = beginPage(out, read.kind !== ReadKind.scan);
    this.#clockMs = context?.clock() ?? 0;
  }

  /** Must accompany each read of a shard. By the end of the page, a transaction may have replaced the records and released its locks. */
  noteLocks(shard: Shard): void {
    const locks = locksOf(shard, this.#context);
    if (locks !== undefined) this.#intents.push(...locks.intents.values());
  }

  hasExpired(shard: Shard, record: Uint8Array): boolean {
    const expiresAt = recordExpiresAt(record);
    return expiresAt !== 0 && isExpired(expiresAt, cutoffOf(this.#context, this.#group.timeOf(shard)));
  }

  /** Omits an expired record. Returns false if the page must end before it. */
  skip(shard: Shard, name: Uint8Array, record: Uint8Array): boolean {
    const expiresAt = recordExpiresAt(record);
    if (++this.#expired > EXPIRED_MAX) return false;
    if (locksOf(shard, this.#context)?.holdsExpiry(name, expiresAt) === true) return false;
    noteExpired(this.#context, expiresAt, this.#group.timeOf(shard));
    return true;
  }

  /**
   * Adds a record, or returns false if the page must end before it. Of a large record the caller has only the head, and `unread` is the
   * length of its value. `name` must stay valid until `end`.
   */
  add(shard: Shard, name: Uint8Array, head: Uint8Array, unread: number): boolean {
    const { read } = this;
    const out = this.#out;
    const wanted = returnsValues(read) ? unread : 0;
    const size = PAGE_RECORD_BYTES + name.length + (unread > 0 ? wanted : recordValueBytes(head));
    if (this.countLeft === 0 || (this.#count > 0 && size > this.bytesLeft)) return false;
    const record = wanted > 0 ? this.store.get(keyUnder(shard.recordHead, name)) : head;
    // The head may be from an earlier step.
    if (record === undefined || (wanted > 0 && recordVersion(record) !== recordVersion(head))) return false;
    const before = out.length;
    writeScanned(
      out,
      read,
      name,
      record,
      Math.max(this.#group.timeOf(shard), this.#clockMs),
      this.#context,
      unread,
    );
    shard.trafficBytes += out.length - before;
    if (this.#stamp !== undefined)
      this.#stamp.expiresAt = earlierExpiry(this.#stamp.expiresAt, recordExpiresAt(record));
    this.#count++;
    this.countLeft--;
    this.bytesLeft -= size;
    this.#lastName = name;
    return true;
  }

  /**
   * Returns false if the page must be discarded: it makes no progress, or a transaction is about to write a key that it covers.
   * A page with a stamp is also discarded if its range has changed between its steps.
   */
  end(more: boolean): boolean {
    if (more && this.#count === 0) return false;
    endPage(this.#out, this.#countAt, this.#count, more);
    if (this.#intents.length === 0 && this.#stamp === undefined) return true;
    const last = more ? this.#lastName : undefined;
    const span = scannedSpan(this.read, last === undefined || this.read.reverse ? last : keyAfter(last));
    if (this.#stamp !== undefined) {
      if (!this.#recentWrites.isUnchanged(span, this.#stamp.index)) return false;
      stampPage(this.#out, this.#stamp);
    }
    const holders = this.#intents.filter(({ exclusive }) => exclusive.overlaps(span));
    noteBlocked(this.#context, holders);
    return holders.length === 0;
  }
}

/** An expiry time of 0 means never. */
function earlierExpiry(left: number, right: number): number {
  return left === 0 || right === 0 ? left + right : Math.min(left, right);
}
