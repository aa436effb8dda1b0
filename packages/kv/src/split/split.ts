import { EMPTY_BYTES, keyAfter, prefixEnd } from '@flotilla/base';
import type { Hasher, SortedRecords, StateView } from '@flotilla/ports';
import { DigestSum, FilterKind, ItemKind, journalLimits, type LiveItemKind } from '@flotilla/wire';
import {
  type Division,
  type Extent,
  HASH_RULE,
  halvesOf,
  hashedExtent,
  holdsKey,
  sameRule,
  spansOverlap,
} from '@flotilla/wire/internal/extent';
import type { Journal } from '../backup/journal.ts';
import { compareToCursor, cursorEnd } from '../items/cursor.ts';
import { scanItems } from '../items/item-scan.ts';
import { RecordBatch } from '../items/record-batch.ts';
import { waiterKey } from '../locks/shard-queues.ts';
import type { ShardCopy } from '../shards/shard-copy.ts';
import { payloadOf, SystemItemType } from '../system/system-format.ts';
import { decodeFeedId } from '../watch/feed.ts';
import { eventKey } from '../watch/history.ts';
import { HalfHistories } from './half-histories.ts';
import type { RangeSplit } from './range-split.ts';

const END = cursorEnd(2);
/** The work of copying one item, apart from its bytes. */
const ITEM_WEIGHT = 64;

const lowerBatch = new RecordBatch();
const upperBatch = new RecordBatch();

interface CopiedItem {
  readonly kind: LiveItemKind;
  readonly name: Uint8Array;
  readonly stored: Uint8Array;
}

/** The items of one step. The records are valid until the next step of any split. */
export interface CopiedItems {
  readonly lower: SortedRecords;
  readonly upper: SortedRecords;
  /** Session rows and system items. */
  readonly others: readonly CopiedItem[];
}

/**
 * The two halves that a serving shard is being copied into. They hold exactly the parent's current items before the cursor,
 * because `ItemWriter` repeats every change of such an item in them. Only the offsets of events differ.
 */
export class Split {
  /** Keeps the parent's number. */
  readonly lower: ShardCopy;
  readonly upper: ShardCopy;
  /** Undefined in a doubling. */
  readonly range: RangeSplit | undefined;
  /**
   * The part of the parent's digest of rows that the lower half lacks: the events, waiters and feeds that only the upper has,
   * and the changes that new offsets have made to the hashes of events.
   */
  readonly upperEvents: DigestSum = new DigestSum();
  readonly histories: HalfHistories = new HalfHistories(this.upperEvents);
  cursor: Uint8Array = EMPTY_BYTES;
  /** The weight of the items copied, less that of the writes ahead of the cursor. Not stored: it serves only for pacing. */
  progressBytes = 0;
  readonly #lowerExtent: Extent;
  readonly #upperExtent: Extent;

  constructor(lower: ShardCopy, upper: ShardCopy, range: RangeSplit | undefined) {
    this.lower = lower;
    this.upper = upper;
    this.range = range;
    const extent = range?.extent ?? hashedExtent(lower.number, upper.number - lower.number);
    [this.#lowerExtent, this.#upperExtent] = halvesOf(extent, range?.rule ?? HASH_RULE);
  }

  /** Whether this is the split that a division describes. */
  follows({ rule, upper }: Division): boolean {
    return this.range !== undefined && sameRule(this.range.rule, rule) && upper === this.upper.number;
  }

  get isCopied(): boolean {
    return this.cursor[0] === END[0];
  }

  /** Returns the next items, which the caller must add to the halves, and passes them. Session rows must be flushed first. */
  advance(view: StateView, hasher: Hasher, parent: ShardCopy, bytesMax: number): CopiedItems {
    const { cursor, lower, upper } = this;
    const others: CopiedItem[] = [];
    let weight = 0;
    lowerBatch.clear();
    upperBatch.clear();
    const next = scanItems(view, parent, cursor, (kind, name, stored) => {
      if (weight > 0 && weight >= bytesMax) return false;
      if (kind !== ItemKind.record)
        others.push({ kind, name: new Uint8Array(name), stored: new Uint8Array(stored) });
      else (this.#halfOf(hasher, name) === upper ? upperBatch : lowerBatch).add(name, stored);
      weight += weightOf(name, stored);
      return true;
    });
    this.cursor = next ?? END;
    this.progressBytes += weight;
    return {
      lower: lowerBatch.between(lower, cursor, this.cursor),
      upper: upperBatch.between(upper, cursor, this.cursor),
      others,
    };
  }

  /** Notes a write to an item that has yet to be copied. */
  noteWriteAhead(kind: LiveItemKind, name: Uint8Array, stored: Uint8Array): void {
    // Every entry rewrites the last chunk of a journal, so a chunk counts only when it is full.
    const isChunk = kind === ItemKind.system && name[0] === SystemItemType.journalChunk;
    if (isChunk && payloadOf(stored).length < journalLimits.chunkBytes) return;
    this.progressBytes -= weightOf(name, stored);
  }

  /** Whether the digests of the halves, which come from the items copied, add up to those of the parent. */
  addsUpTo(parent: ShardCopy): boolean {
    const { lower, upper } = this;
    return (
      sumOf(lower.records, upper.records).equals(parent.records) &&
      sumOf(lower.rows, this.upperEvents).equals(parent.rows)
    );
  }

  hasPassed(kind: LiveItemKind, name: Uint8Array): boolean {
    return compareToCursor(kind, name, this.cursor) < 0;
  }

  halvesOf(
    hasher: Hasher,
    parent: { readonly journal: Journal | undefined },
    kind: LiveItemKind,
    name: Uint8Array,
    stored: Uint8Array,
  ): readonly ShardCopy[] {
    const { lower, upper } = this;
    if (kind === ItemKind.record) return [this.#halfOf(hasher, name)];
    // A row does not say which key a result belongs to.
    if (kind === ItemKind.row) return [lower, upper];
    if (name[0] === SystemItemType.event) return [this.#halfOf(hasher, eventKey(payloadOf(stored)))];
    if (name[0] === SystemItemType.waiter) return [this.#halfOf(hasher, waiterKey(name.subarray(1)))];
    if (name[0] === SystemItemType.feed) return this.#halvesOfFeed(name);
    // Participants and homes refer to each other by shard number.
    if (name[0] === SystemItemType.intent || name[0] === SystemItemType.decision) return [lower];
    // In a doubling, both halves inherit a closed journal, whose floor keeps readers from continuing.
    const isJournal = name[0] === SystemItemType.journal || name[0] === SystemItemType.journalChunk;
    if (isJournal && (parent.journal?.isOpen === true || this.range !== undefined)) return [lower];
    return [lower, upper];
  }

  #halfOf(hasher: Hasher, key: Uint8Array): ShardCopy {
    return holdsKey(this.#upperExtent, key, hasher) ? this.upper : this.lower;
  }

  /** A feed goes only where its filter can match. Otherwise a series of splits would copy every feed into every shard. */
  #halvesOfFeed(name: Uint8Array): readonly ShardCopy[] {
    const { kind, key } = decodeFeedId(name.subarray(1)).filter;
    const span = { from: key, to: kind === FilterKind.key ? keyAfter(key) : prefixEnd(key) };
    if (!spansOverlap(span, this.#upperExtent)) return [this.lower];
    return spansOverlap(span, this.#lowerExtent) ? [this.lower, this.upper] : [this.upper];
  }

  /** Whether `upperEvents` covers this item of a half. */
  isUpperEvent(half: ShardCopy, kind: LiveItemKind, name: Uint8Array): boolean {
    if (half !== this.upper || kind !== ItemKind.system) return false;
    if (name[0] === SystemItemType.feed) return !this.#halvesOfFeed(name).includes(this.lower);
    return name[0] === SystemItemType.event || name[0] === SystemItemType.waiter;
  }
}

function weightOf(name: Uint8Array, stored: Uint8Array): number {
  return name.length + stored.length + ITEM_WEIGHT;
}

function sumOf(...parts: readonly DigestSum[]): DigestSum {
  const sum = new DigestSum();
  for (const { hi, lo } of parts) sum.add(hi, lo);
  return sum;
}
