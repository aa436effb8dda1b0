import { DecodeError, putU32, putU53, Reader, u32At, Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  type NewBatchRecord,
  type NewRecord,
  payloadBytesOf,
  readRecords,
  type StoredRecord,
  writePayload,
  writeRecord,
} from './records.ts';

/**
 * A frame is the unit of writing and of atomicity:
 *
 *     header | directory | payloads | zeros | directory | header
 *
 * It fills whole blocks, so that a torn write cannot corrupt the frame before it. The directory says which
 * group a corrupt payload belongs to. Nothing could say that of a corrupt directory, so it is stored twice.
 */

/** The page cache writes whole pages, whatever the sector size of the disk. */
export const BLOCK_BYTES = 4_096;
export const FRAME_HEADER_BYTES = 49;
export const SALT_BYTES = 8;
const SALT_AT = 4;
/** A larger buffer is not kept for the next frame. */
const BUFFER_BYTES_MAX = 8 * 1024 * 1024;

/** The state of the whole log, as of one frame. */
export interface FramePosition {
  /** Counts frames, across segments. */
  readonly sequence: number;
  /** Counts the frames that carried commits. */
  readonly commits: number;
  /** Earlier segments are no longer needed. */
  readonly oldestSegment: number;
  /** The next segment exists, so its absence is corruption. */
  readonly hasNext: boolean;
}

export interface FrameHeader extends FramePosition {
  readonly offset: number;
  readonly bytes: number;
  readonly directoryBytes: number;
  readonly directorySum: number;
}

export interface Frame extends FrameHeader {
  /** Undefined if both copies of the directory are corrupt. Corrupt payloads are marked in their batches. */
  readonly records: readonly StoredRecord[] | undefined;
  /** The directory and all payloads match their checksums. */
  readonly isComplete: boolean;
}

/** A batch record and the offset of its payload in the frame. */
export interface Placement {
  readonly record: NewBatchRecord;
  readonly at: number;
  readonly sumAt: number;
}

/** Encodes one frame at a time into a reused buffer. */
export class FrameEncoder {
  readonly #hasher: Hasher;
  readonly #directory = new Writer(BLOCK_BYTES);
  #buffer = new Uint8Array(0);

  constructor(hasher: Hasher) {
    this.#hasher = hasher;
  }

  /** Encodes all but the headers, which depend on where the frame goes. Valid until the next call. */
  encode(records: readonly NewRecord[]): { readonly frame: Uint8Array; readonly placed: Placement[] } {
    const out = this.#directory;
    out.reset();
    const batches: { readonly record: NewBatchRecord; at: number; readonly sumAt: number }[] = [];
    let payloadBytes = 0;
    for (const record of records) {
      writeRecord(out, record);
      if (!('batch' in record)) continue;
      batches.push({ record, at: payloadBytes, sumAt: out.length - 4 });
      payloadBytes += payloadBytesOf(record);
    }
    const edgeBytes = FRAME_HEADER_BYTES + out.length;
    const frame = this.#take(Math.ceil((2 * edgeBytes + payloadBytes) / BLOCK_BYTES) * BLOCK_BYTES);
    for (const placed of batches) {
      const { record } = placed;
      placed.at += edgeBytes;
      writePayload(frame, placed.at, record.source);
      record.batch.sum = this.#hasher.hash(frame.subarray(placed.at, placed.at + payloadBytesOf(record))) | 0;
      out.patchU32(placed.sumAt, record.batch.sum);
    }
    const directory = out.bytes.subarray(0, out.length);
    frame.set(directory, FRAME_HEADER_BYTES);
    frame.fill(0, edgeBytes + payloadBytes, frame.length - edgeBytes);
    frame.set(directory, frame.length - edgeBytes);
    return { frame, placed: batches };
  }

  /** Adds the headers to the frame that was encoded last. */
  seal(frame: Uint8Array, salt: Uint8Array, offset: number, position: FramePosition): void {
    const directoryBytes = this.#directory.length;
    frame.set(salt, SALT_AT);
    putU53(frame, 12, position.sequence);
    putU53(frame, 20, position.commits);
    putU32(frame, 28, position.oldestSegment);
    frame[32] = position.hasNext ? 1 : 0;
    putU32(frame, 33, offset);
    putU32(frame, 37, frame.length);
    putU32(frame, 41, directoryBytes);
    putU32(frame, 45, this.#hasher.hash(this.#directory.bytes.subarray(0, directoryBytes)));
    putU32(frame, 0, this.#hasher.hash(frame.subarray(SALT_AT, FRAME_HEADER_BYTES)));
    frame.copyWithin(frame.length - FRAME_HEADER_BYTES, 0, FRAME_HEADER_BYTES);
  }

  #take(bytes: number): Uint8Array {
    if (bytes > BUFFER_BYTES_MAX) return new Uint8Array(bytes);
    if (bytes > this.#buffer.length) this.#buffer = new Uint8Array(Math.min(2 * bytes, BUFFER_BYTES_MAX));
    return this.#buffer.subarray(0, bytes);
  }
}

/** Finds the frames in the contents of one segment file. It accepts any input. */
export class FrameScanner {
  readonly #hasher: Hasher;
  readonly #file: Uint8Array;
  readonly #segment: number;
  readonly #salt: Uint8Array | undefined;

  /** Without a salt, it also finds the former frames of a recycled file. */
  constructor(hasher: Hasher, file: Uint8Array, segment: number, salt: Uint8Array | undefined) {
    this.#hasher = hasher;
    this.#file = file;
    this.#segment = segment;
    this.#salt = salt;
  }

  /** Yields every frame with a valid header, in order. It searches past unreadable blocks to the end of the file. */
  *frames(): Generator<Frame> {
    let end = BLOCK_BYTES;
    for (let block = end; block < this.#file.length; block = Math.max(end, block + BLOCK_BYTES)) {
      const header = this.#leading(block) ?? this.#trailing(block);
      if (header === undefined || header.offset < end) continue;
      yield this.#frame(header);
      end = header.offset + header.bytes;
    }
  }

  /** The blocks from `offset` on that contain a valid header. */
  blocksWithHeaders(offset: number): number[] {
    const blocks: number[] = [];
    for (let block = offset; block < this.#file.length; block += BLOCK_BYTES) {
      if ((this.#leading(block) ?? this.#trailing(block)) !== undefined) blocks.push(block);
    }
    return blocks;
  }

  #leading(block: number): FrameHeader | undefined {
    const header = this.#header(block);
    return header?.offset === block ? header : undefined;
  }

  #trailing(block: number): FrameHeader | undefined {
    const header = this.#header(block + BLOCK_BYTES - FRAME_HEADER_BYTES);
    return header !== undefined && header.offset + header.bytes === block + BLOCK_BYTES ? header : undefined;
  }

  #header(at: number): FrameHeader | undefined {
    const file = this.#file;
    const end = at + FRAME_HEADER_BYTES;
    if (end > file.length) return undefined;
    // The salt is random, so neither the former contents of a recycled file nor a stored value can match it.
    for (let byte = 0; this.#salt !== undefined && byte < SALT_BYTES; byte++) {
      if (file[at + SALT_AT + byte] !== this.#salt[byte]) return undefined;
    }
    if (this.#hasher.hash(file.subarray(at + SALT_AT, end)) >>> 0 !== u32At(file, at)) return undefined;
    const from = new Reader(file, at + SALT_AT + SALT_BYTES, end);
    const header = unlessInvalid(() => ({
      sequence: from.u53(),
      commits: from.u53(),
      oldestSegment: from.u32(),
      hasNext: from.bool(),
      offset: from.u32(),
      bytes: from.u32(),
      directoryBytes: from.u32(),
      directorySum: from.u32(),
    }));
    if (header === undefined || header.bytes % BLOCK_BYTES !== 0) return undefined;
    return 2 * (FRAME_HEADER_BYTES + header.directoryBytes) <= header.bytes ? header : undefined;
  }

  #frame(header: FrameHeader): Frame {
    const { offset, bytes, directoryBytes, directorySum } = header;
    const payloadsEnd = offset + bytes - FRAME_HEADER_BYTES - directoryBytes;
    const directory =
      this.#verified(offset + FRAME_HEADER_BYTES, directoryBytes, directorySum) ??
      this.#verified(payloadsEnd, directoryBytes, directorySum);
    const payloadsAt = offset + FRAME_HEADER_BYTES + directoryBytes;
    const records =
      directory && unlessInvalid(() => readRecords(directory, this.#segment, payloadsAt, payloadsEnd));
    let isComplete = records !== undefined && offset + bytes <= this.#file.length;
    for (const record of records ?? []) {
      if (!('batch' in record)) continue;
      const { batch } = record;
      if (this.#verified(batch.offset, batch.bytes, batch.sum) !== undefined) continue;
      batch.isCorrupt = true;
      isComplete = false;
    }
    return { ...header, records, isComplete };
  }

  #verified(at: number, count: number, sum: number): Uint8Array | undefined {
    const bytes = this.#file.subarray(at, at + count);
    return bytes.length === count && (this.#hasher.hash(bytes) | 0) === (sum | 0) ? bytes : undefined;
  }
}

export function unlessInvalid<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}
