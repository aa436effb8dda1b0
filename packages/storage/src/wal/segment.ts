import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { assert, plainBytes, Reader, Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { pathExists } from '../datadir/path-exists.ts';
import { BLOCK_BYTES, SALT_BYTES, unlessInvalid } from './frame.ts';
import type { EntryBatch } from './records.ts';

/** A segment is one file of the log. Its first block holds two copies of its header, and frames follow. */

const SEGMENT_VERSION = 1;
const COPY_BYTES = BLOCK_BYTES / 2;
const NAME = /^(\d{10})\.wal$/;

export interface SegmentHeader {
  readonly number: number;
  /** The file has at least this size. Frames exceed it only while the next segment is not ready. */
  readonly capacity: number;
  /** Repeated in each frame header. A recycled file gets a new one. */
  readonly salt: Uint8Array;
  /** The incarnation of the data directory (rule L7). */
  readonly incarnation: string;
}

export interface Segment extends SegmentHeader {
  /** The offset after the last durable frame. */
  end: number;
  /** The batches that were stored here, live or not. */
  readonly batches: EntryBatch[];
}

export function newSegment(number: number, capacity: number, incarnation: string): Segment {
  const salt = plainBytes(randomBytes(SALT_BYTES));
  return { number, capacity, salt, incarnation, end: BLOCK_BYTES, batches: [] };
}

export function segmentName(number: number): string {
  return `${String(number).padStart(10, '0')}.wal`;
}

export function segmentPath(directory: string, number: number): string {
  return join(directory, segmentName(number));
}

/** The numbers of the segment files, ascending. */
export function segmentNumbers(directory: string): number[] {
  const names = pathExists(directory) ? readdirSync(directory) : [];
  const numbers = names.flatMap((name) => NAME.exec(name)?.[1] ?? []).map(Number);
  return numbers.sort((left, right) => left - right);
}

export function encodeSegmentHeader(hasher: Hasher, header: SegmentHeader): Uint8Array {
  const body = new Writer();
  body.u8(SEGMENT_VERSION);
  body.u32(header.number);
  body.u32(header.capacity);
  body.raw(header.salt);
  body.text(header.incarnation);
  const copy = new Writer();
  copy.u32(hasher.hash(body.finish()));
  copy.bytes16(body.finish());
  assert(copy.length <= COPY_BYTES, 'the incarnation does not fit a segment header');
  const block = new Uint8Array(BLOCK_BYTES);
  for (const at of [0, COPY_BYTES]) block.set(copy.finish(), at);
  return block;
}

/** Decodes the header of a segment. Returns undefined if neither copy is valid. */
export function decodeSegmentHeader(hasher: Hasher, file: Uint8Array): SegmentHeader | undefined {
  const decode = (at: number): SegmentHeader | undefined =>
    unlessInvalid(() => {
      const copy = new Reader(file.subarray(at, at + COPY_BYTES));
      const sum = copy.u32();
      const body = copy.bytes16(COPY_BYTES);
      const from = new Reader(body);
      if (hasher.hash(body) >>> 0 !== sum || from.u8() !== SEGMENT_VERSION) return undefined;
      const number = from.u32();
      const capacity = from.u32();
      return { number, capacity, salt: from.raw(SALT_BYTES).slice(), incarnation: from.text(COPY_BYTES) };
    });
  return decode(0) ?? decode(COPY_BYTES);
}
