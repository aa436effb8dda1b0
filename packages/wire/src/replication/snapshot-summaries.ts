import { DecodeError, Reader, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';

/**
 * The frames of an incremental snapshot, since protocol 2. A summary precedes each chunk. The receiver answers with
 * the segments that it lacks, and the chunk then carries only those.
 */

/** The cost of small records depends on their count. This many take a few milliseconds at each end. */
export const SNAPSHOT_CHUNK_ITEMS_MAX = 1_024;

/** Maximum summaries of a stream whose chunks are not acknowledged. */
export const SNAPSHOT_SUMMARIES_MAX = 32;

/** Consecutive items of a chunk. The size and the xxh64 are those of their encoding. */
export interface SnapshotSegment {
  readonly firstKey: Uint8Array;
  readonly bytes: number;
  readonly hashLow: number;
  readonly hashHigh: number;
}

export interface SnapshotSummary {
  readonly stream: number;
  /** The number of the chunk. */
  readonly number: number;
  readonly segments: readonly SnapshotSegment[];
}

export function writeSnapshotSummary(out: Writer, { stream, number, segments }: SnapshotSummary): void {
  out.u53(stream);
  out.u32(number);
  out.u32(segments.length);
  for (const { firstKey, bytes, hashLow, hashHigh } of segments) {
    out.bytes16(firstKey);
    out.u32(bytes);
    out.u32(hashLow);
    out.u32(hashHigh);
  }
}

export function readSnapshotSummary(body: Uint8Array): SnapshotSummary {
  const from = new Reader(body);
  const stream = from.u53();
  const number = from.u32();
  const segments = Array.from({ length: from.count(SNAPSHOT_CHUNK_ITEMS_MAX, 14) }, () => ({
    firstKey: from.bytes16(0xffff).slice(),
    bytes: from.u32(),
    hashLow: from.u32(),
    hashHigh: from.u32(),
  }));
  const total = segments.reduce((sum, { bytes }) => sum + bytes, 0);
  if (total > limits.peerFrameBytes) throw new DecodeError(`a summary of a chunk of ${total} bytes`);
  return { stream, number, segments };
}

export interface SnapshotSummaryReply {
  readonly stream: number;
  readonly number: number;
  /** For each segment, whether the receiver has staged it from its own state. */
  readonly reused: readonly boolean[];
}

export function writeSnapshotSummaryReply(
  out: Writer,
  { stream, number, reused }: SnapshotSummaryReply,
): void {
  out.u53(stream);
  out.u32(number);
  out.u32(reused.length);
  for (const isReused of reused) out.bool(isReused);
}

export function readSnapshotSummaryReply(body: Uint8Array): SnapshotSummaryReply {
  const from = new Reader(body);
  return {
    stream: from.u53(),
    number: from.u32(),
    reused: Array.from({ length: from.count(SNAPSHOT_CHUNK_ITEMS_MAX, 1) }, () => from.bool()),
  };
}
