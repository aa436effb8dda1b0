import { Reader, Writer } from '@flotilla/base';
import { ItemKind, JournalItemType, journalLimits, writeJournalChange } from '@flotilla/wire';
import type { ItemHandle } from '../items/item-handle.ts';
import { recordCreateVersion, recordValue } from '../records/record-format.ts';
import { payloadOf, SystemItemType } from '../system/system-format.ts';
import { isInBackups } from './mark.ts';

const { chunkBytes } = journalLimits;

/** Stores the chunk of that number. It must not read the store, because it also runs at the end of a storage transaction. */
type ChunkWriter = (number: number, bytes: Uint8Array, revision: number) => void;

/**
 * The journal of one serving shard (docs/internals/backups.md#restore-points). Chunk `n` is a system item with the bytes from position `n * chunkBytes`. The
 * last chunk is written back like a session row. Its revision is that of its last change, so the stored state does not depend
 * on when a replica flushes.
 *
 *   header: is open u8 · archiver u53 · archived at u53 · floor u53 · first chunk u53
 */
export class Journal {
  isOpen = false;
  /** The highest number of an archiver that has reached the shard. */
  archiver = 0;
  /** The time of the last restore point; 0 before the first and after `stop`. */
  archivedAt = 0;
  /** The bytes before this position are no longer needed. */
  floor = 0;
  /** No chunk before this one is stored. */
  firstChunk = 0;
  readonly #writeChunk: ChunkWriter;
  #lastChunk = 0;
  /** The bytes of the last chunk, which is never full. */
  #tail = new Writer();
  /** The revision of the last change, or 0 if it is stored. */
  #unflushedRevision = 0;

  constructor(writeChunk: ChunkWriter) {
    this.#writeChunk = writeChunk;
  }

  /** The end of the journal. It never decreases. */
  get position(): number {
    return this.#lastChunk * chunkBytes + this.#tail.length;
  }

  get lastChunk(): number {
    return this.#lastChunk;
  }

  get tail(): Uint8Array {
    return this.#tail.bytes.subarray(0, this.#tail.length);
  }

  get storedBytes(): number {
    return this.position - this.firstChunk * chunkBytes;
  }

  /** The number of chunks that lie wholly before the floor and have yet to be deleted. */
  get obsoleteChunks(): number {
    return Math.floor(this.floor / chunkBytes) - this.firstChunk;
  }

  /** Records that `item` was replaced by `stored`, or removed, at the shard's `revision`. */
  append(item: ItemHandle, stored: Uint8Array | undefined, revision: number): void {
    if (!this.isOpen || !isInBackups(item)) return;
    const isRecord = item.kind === ItemKind.record;
    writeJournalChange(this.#tail, {
      type: isRecord ? JournalItemType.record : systemTypeOf(item),
      key: isRecord ? item.name : item.name.subarray(1),
      version: item.revision,
      createVersion: isRecord && stored !== undefined ? recordCreateVersion(stored) : 0,
      expiresAt: item.expiresAt,
      value: stored && (isRecord ? recordValue(stored) : payloadOf(stored)),
    });
    this.#unflushedRevision = revision;
    if (this.#tail.length >= chunkBytes) this.#writeFullChunks(revision);
  }

  #writeFullChunks(revision: number): void {
    let rest = this.tail;
    for (; rest.length >= chunkBytes; rest = rest.subarray(chunkBytes))
      this.#writeChunk(this.#lastChunk++, rest.subarray(0, chunkBytes), revision);
    // Otherwise every shard would keep a buffer of the size of its largest value.
    if (this.#tail.bytes.length > 4 * chunkBytes) this.#tail = new Writer(chunkBytes);
    this.#tail.reset();
    this.#tail.raw(rest);
  }

  flush(): void {
    if (this.#unflushedRevision > 0 && this.#tail.length > 0)
      this.#writeChunk(this.#lastChunk, this.tail, this.#unflushedRevision);
    this.#unflushedRevision = 0;
  }

  /** Stops recording. The floor passes every earlier position, so no reader can continue across the missing changes. */
  close(): void {
    if (!this.isOpen) return;
    this.flush();
    this.isOpen = false;
    this.#tail = new Writer();
    this.floor = ++this.#lastChunk * chunkBytes;
  }

  encodeHeader(): Uint8Array {
    const out = new Writer(40);
    out.bool(this.isOpen);
    for (const field of [this.archiver, this.archivedAt, this.floor, this.firstChunk]) out.u53(field);
    return out.finish();
  }

  loadHeader(payload: Uint8Array): void {
    const from = new Reader(payload);
    this.isOpen = from.bool();
    this.archiver = from.u53();
    this.archivedAt = from.u53();
    this.floor = from.u53();
    this.firstChunk = from.u53();
    this.#lastChunk = Math.floor(this.floor / chunkBytes);
  }

  /** Continues after the last stored chunk. The header must be loaded first. */
  loadLastChunk(number: number, bytes: Uint8Array): void {
    if (number < this.#lastChunk) return;
    const isFull = bytes.length === chunkBytes;
    this.#lastChunk = isFull ? number + 1 : number;
    if (!isFull) this.#tail.raw(bytes);
  }
}

function systemTypeOf({ name }: ItemHandle): number {
  return name[0] === SystemItemType.intent ? JournalItemType.intent : JournalItemType.decision;
}
