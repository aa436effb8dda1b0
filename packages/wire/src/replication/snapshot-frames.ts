import {
  appended,
  bool,
  bytes32,
  converted,
  extensibleMessage,
  groupName,
  type Layout,
  omittable,
  struct,
  u8,
  u32,
  u53,
  type ValueOf,
} from '../layout.ts';
import { limits } from '../limits.ts';

/**
 * A group snapshot on the bulk lane: an offer with the Raft message that announces it, chunks of raw keys
 * (without the replica's prefix) and values in key order, and the receiver's acknowledgement of each chunk.
 */

const offer = extensibleMessage(
  struct({
    group: groupName,
    from: u53,
    to: u53,
    /** Names the stream between these two stores. */
    stream: u53,
    term: u53,
    /** `writeSnapshotMeta` bytes. */
    meta: bytes32(limits.snapshotChunkBytes),
    /** Always true. Without it, a receiver of 0.8.0 would hash each item instead of whole chunks. */
    hashesChunks: omittable(appended(converted(bool, (isSet) => isSet || undefined, Boolean))),
  }),
);
export type SnapshotOffer = ValueOf<typeof offer>;
export const writeSnapshotOffer = offer.write;
export const readSnapshotOffer = offer.decode;

const chunk = extensibleMessage(
  struct({
    stream: u53,
    /** 0, 1, 2 … */
    number: u32,
    last: bool,
    /** Covers all items so far, this chunk included. */
    digest: u32,
    /** (key bytes16 · value bytes32)… */
    items: bytes32(limits.peerFrameBytes),
  }),
);
export type SnapshotChunk = ValueOf<typeof chunk>;
export const writeSnapshotChunk = chunk.write;
export const readSnapshotChunk = chunk.decode;

export const SnapshotAckStatus = { next: 0, done: 1, refused: 2 } as const;
export type SnapshotAckStatus = (typeof SnapshotAckStatus)[keyof typeof SnapshotAckStatus];

const ack = extensibleMessage(struct({ stream: u53, number: u32, verdict: u8 as Layout<SnapshotAckStatus> }));
export const writeSnapshotAck = ack.write;
export const readSnapshotAck = ack.decode;
