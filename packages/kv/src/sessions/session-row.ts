import { assert, EMPTY_BYTES, putU53, type Scratch, u53At } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { ItemKind, SESSION_BYTES, sessionLimits, sessionOpenedAt } from '@flotilla/wire';
import { isStoredStatus, type Outcome, toStoredStatus } from '../commands/outcome.ts';
import { HASH_BYTES, itemRevision, sealItem } from '../items/item-codec.ts';
import { ItemHandle } from '../items/item-handle.ts';
import { getU16, isU53, setU16 } from '../records/fields.ts';
import type { Shard } from '../shards/shard.ts';
import { StoredResults } from './stored-results.ts';

/**
 * The state of one session in one shard: the results of commands that may be retried, and the floor below
 * which no command executes.
 *
 * Stored: floor u53 · revision u53 · (seq - floor u16 · status u8 · version u53 · [extra])… · item hash u64,
 * with results in ascending seq order. Bit 7 of the status indicates an extra: length u16 · bytes.
 * The encoding depends only on the content, so replicas that flush at different times store identical bytes.
 */
const HEAD_BYTES = 16;
const RESULT_BYTES = 11;
const HAS_EXTRA = 0x80;
/** Approximate memory overhead of a row, for cache accounting. */
const ROW_MEMORY_BYTES = 400;

/** The floor of a closed session, which no sequence number reaches. */
const CLOSED_FLOOR = Number.MAX_SAFE_INTEGER;

export function isClosedRow(stored: Uint8Array): boolean {
  return u53At(stored, 0) === CLOSED_FLOOR;
}

export function rowDueAt(session: Uint8Array): number {
  return sessionOpenedAt(session) + sessionLimits.life;
}

export class SessionRow {
  readonly shard: Shard;
  readonly generation: number;
  readonly session: Uint8Array;
  /** The row as it is stored, which is older than this object while `dirty` is set. */
  readonly item: ItemHandle;
  floor = 0;
  /** Revision of the last command that touched the row. */
  revision = 0;
  dirty = false;
  /** Bytes charged to the cache for this row. */
  countedBytes = 0;
  readonly #results = new StoredResults();

  constructor(shard: Shard, session: Uint8Array) {
    this.shard = shard;
    this.generation = shard.generation;
    this.session = session;
    this.item = new ItemHandle().select(shard, ItemKind.row, session);
  }

  get memoryBytes(): number {
    return ROW_MEMORY_BYTES + this.#results.memoryBytes;
  }

  get isClosed(): boolean {
    return this.floor === CLOSED_FLOOR;
  }

  /** Drops all results. The row remains, to reject delayed commands. */
  close(revision: number): void {
    this.floor = CLOSED_FLOOR;
    this.#results.dropBelow(CLOSED_FLOOR);
    this.revision = revision;
  }

  find(seq: number): Outcome | undefined {
    return this.#results.find(seq);
  }

  /** Stores the outcome of `seq`, raises the floor and drops the results below it. */
  storeResult(seq: number, floor: number, revision: number, outcome: Readonly<Outcome>): void {
    if (floor > this.floor) {
      this.floor = floor;
      this.#results.dropBelow(floor);
    }
    assert(seq >= this.floor && seq < this.floor + sessionLimits.window, () => {
      return `seq ${seq} is outside the window at floor ${this.floor}`;
    });
    this.#results.add(seq, outcome);
    this.revision = revision;
  }

  /** Encodes the row into `scratch`. */
  encode(hasher: Hasher, scratch: Scratch): Uint8Array {
    const { count, extraCount, extraBytes } = this.#results;
    const length =
      SESSION_BYTES + HEAD_BYTES + count * RESULT_BYTES + 2 * extraCount + extraBytes + HASH_BYTES;
    const item = scratch.take(length);
    item.set(this.session, 0);
    putU53(item, SESSION_BYTES, this.floor);
    putU53(item, SESSION_BYTES + 8, this.revision);
    let end = SESSION_BYTES + HEAD_BYTES;
    for (let index = 0; index < count; index++) end = this.#encodeResult(item, end, index);
    return sealItem(hasher, item, SESSION_BYTES);
  }

  #encodeResult(item: Uint8Array, at: number, index: number): number {
    const { status, version, extra } = this.#results.outcomeAt(index);
    setU16(item, at, this.#results.seqAt(index) - this.floor);
    item[at + 2] = extra.length > 0 ? status | HAS_EXTRA : status;
    putU53(item, at + 3, version);
    if (extra.length === 0) return at + RESULT_BYTES;
    setU16(item, at + RESULT_BYTES, extra.length);
    item.set(extra, at + RESULT_BYTES + 2);
    return at + RESULT_BYTES + 2 + extra.length;
  }

  /** Fills the row from its stored bytes, without retaining a reference to them. */
  decode(stored: Uint8Array): void {
    const end = stored.length - HASH_BYTES;
    assert(end >= HEAD_BYTES, () => `stored session row is too short: ${stored.length} bytes`);
    this.floor = u53At(stored, 0);
    this.revision = itemRevision(ItemKind.row, stored);
    let at = HEAD_BYTES;
    while (at < end) {
      const seq = this.floor + getU16(stored, at);
      const status = stored[at + 2] as number;
      const version = u53At(stored, at + 3);
      at += RESULT_BYTES;
      let extra = EMPTY_BYTES;
      if ((status & HAS_EXTRA) !== 0) {
        const length = getU16(stored, at);
        extra = stored.slice(at + 2, at + 2 + length);
        at += 2 + length;
      }
      this.#results.add(seq, { status: toStoredStatus(status & ~HAS_EXTRA), version, extra });
    }
    assert(at === end, 'a stored session row ends inside a result');
    this.item.describe(stored);
  }
}

/** Returns whether the bytes are a well-formed stored session row. */
export function isValidRow(stored: Uint8Array): boolean {
  const end = stored.length - HASH_BYTES;
  if (end < HEAD_BYTES || !isU53(stored, 0) || !isU53(stored, 8) || itemRevision(ItemKind.row, stored) === 0)
    return false;
  let next = 0;
  let at = HEAD_BYTES;
  while (at < end) {
    if (at + RESULT_BYTES > end) return false;
    const offset = getU16(stored, at);
    const status = stored[at + 2] as number;
    if (offset < next || offset >= sessionLimits.window) return false;
    if (!isStoredStatus(status & ~HAS_EXTRA) || !isU53(stored, at + 3)) return false;
    next = offset + 1;
    at += RESULT_BYTES;
    if ((status & HAS_EXTRA) !== 0) at += at + 2 > end ? 2 : 2 + getU16(stored, at);
  }
  return at === end;
}
