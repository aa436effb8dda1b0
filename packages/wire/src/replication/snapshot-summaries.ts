import {
  bool,
  bytes16,
  checked,
  copied,
  extensibleMessage,
  list,
  struct,
  u32,
  u53,
  type ValueOf,
} from '../layout.ts';
import { limits } from '../limits.ts';

/**
 * The frames of an incremental snapshot. A summary precedes each chunk. The receiver answers with
 * the segments that it lacks, and the chunk then carries only those.
 */

/** The cost of small records depends on their count. This many take a few milliseconds at each end. */
export const SNAPSHOT_CHUNK_ITEMS_MAX = 1_024;

/** Maximum summaries of a stream whose chunks are not acknowledged. */
export const SNAPSHOT_SUMMARIES_MAX = 32;

/** Consecutive items of a chunk. The size and the xxh64 are those of their encoding. */
const segment = struct({ firstKey: copied(bytes16(0xffff)), bytes: u32, hashLow: u32, hashHigh: u32 });
export type SnapshotSegment = ValueOf<typeof segment>;

const segments = checked(list(segment, SNAPSHOT_CHUNK_ITEMS_MAX), (all) => {
  const total = all.reduce((sum, { bytes }) => sum + bytes, 0);
  return total > limits.peerFrameBytes && `a summary of a chunk of ${total} bytes`;
});

const summary = extensibleMessage(
  struct({
    stream: u53,
    /** The number of the chunk. */
    number: u32,
    segments,
  }),
);
export type SnapshotSummary = ValueOf<typeof summary>;
export const writeSnapshotSummary = summary.write;
export const readSnapshotSummary = summary.decode;

const reply = extensibleMessage(
  struct({
    stream: u53,
    number: u32,
    /** For each segment, whether the receiver has staged it from its own state. */
    reused: list(bool, SNAPSHOT_CHUNK_ITEMS_MAX),
  }),
);
export type SnapshotSummaryReply = ValueOf<typeof reply>;
export const writeSnapshotSummaryReply = reply.write;
export const readSnapshotSummaryReply = reply.decode;
