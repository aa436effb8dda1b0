import { DecodeError, Reader, type Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';

/**
 * A frame is one message on a socket: checksum u64, magic u16, version u8, kind u8, body length u32, body.
 * The checksum covers everything after itself. An invalid frame closes only its socket.
 */

export const FRAME_HEADER_BYTES = 16;
const MAGIC = 0xf107;
const FRAME_VERSION = 1;

export const FrameKind = {
  hello: 1,
  welcome: 2,
  refusal: 3,
  ping: 4,
  pong: 5,
  /** Between stores: another frame's kind and its compressed body. */
  packed: 6,
  /** Between stores, consensus lane. */
  raft: 16,
  beat: 17,
  beatAck: 18,
  voteRefusal: 19,
  founding: 20,
  configAsk: 21,
  config: 22,
  adminForward: 23,
  adminForwardReply: 24,
  /** The sender is shutting down: transfer no leadership to it while this connection lasts. No body. */
  draining: 25,
  /**
   * The changes between two configs, sent to stores and clients. A receiver without the base config requests the
   * full config.
   */
  configDelta: 26,
  moveStep: 27,
  moveStepReply: 28,
  /** The sender's disk is nearly full, or has recovered. No body; applies until the connection closes. */
  diskShort: 29,
  diskRoom: 30,
  // 31 has been used, and stays reserved.
  /** Between stores, bulk lane. */
  snapshotOffer: 32,
  snapshotChunk: 33,
  snapshotAck: 34,
  moveAsk: 35,
  moveReply: 36,
  /** Bulk lane: the comparison that makes a snapshot incremental. */
  snapshotSummary: 37,
  snapshotSummaryReply: 38,
  /** The sender's state store or log is too slow to lead, or has recovered. Consensus lane, like `diskShort`. */
  stateSlow: 40,
  stateQuick: 41,
  /** Answers a hello when the lineages conflict. The body is a welcome, so the dialler can verify the conflict. */
  lineageRefusal: 42,
  /** The sender's durable position. Sent on the consensus lane, to stores whose handshake carried a lineage. */
  lineagePosition: 43,
  /** Bulk lane: a relayed client connection, towards the store that serves it and back. */
  relayRequest: 44,
  relayReply: 45,
  /** The sender has too many unapplied entries, or accepts entries again. Consensus lane, like `diskShort`. */
  backlogFull: 46,
  backlogDrained: 47,
  /** Between client and store. */
  write: 48,
  read: 49,
  reply: 50,
  admin: 51,
  adminReply: 52,
  /** The reads and the steps of a snapshot. Sent only to a store with the capability `pins`. */
  pinnedRead: 54,
  readSnapshot: 55,
  /** Asks for the events of a watch, and is answered by a `reply`. */
  poll: 58,
  /** A transaction asks for a ticket in the queue of a key, and is answered by a `reply`. Since format 3. */
  keyTurn: 59,
  /** Ends a standing poll: its request u32. */
  pollCancel: 61,
  /** One step of a backup in one group, answered by a `reply`. */
  backup: 60,
  /** Waits until a lock's waiter may continue, and is answered by a `reply`. Since format 3. */
  turn: 62,
  /** A step of an archiver. */
  journal: 63,
  /**
   * A `write` or a `read` that has met a lock, and that the client does not count among its batches in flight. Sent only
   * to a store with the capability `intentWaits`.
   */
  blockedWrite: 64,
  blockedRead: 65,
  /**
   * A `write` or a `read` that must not wait for a lock, because its client can send no other batch until the reply. Sent
   * only to a store with the capability `intentWaits`.
   */
  soleWrite: 66,
  soleRead: 67,
  /** Between stores, consensus lane: commands that finish transactions. Since format 2. */
  recovery: 56,
  recoveryReply: 57,
  /** Between stores, consensus lane, while the policy `evidence` is on. An empty `publicKey` frame asks for the key. */
  statementRequests: 70,
  statements: 71,
  publicKey: 72,
  proof: 73,
  /** Between stores, consensus lane: the sender has no config yet, and wants the range layout. No body. */
  wantsRanges: 74,
} as const;
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind];

/** Begins a frame in an empty writer; write the body, then call {@link sealFrame}. */
export function beginFrame(out: Writer): void {
  out.reset();
  out.reserve(FRAME_HEADER_BYTES);
}

/** Fills in the header and returns the frame: a copy or, with `take`, the writer's own buffer. */
export function sealFrame(out: Writer, kind: number, hasher: Hasher, take = false): Uint8Array {
  out.patchU16(8, MAGIC);
  out.patchU8(10, FRAME_VERSION);
  out.patchU8(11, kind);
  out.patchU32(12, out.length - FRAME_HEADER_BYTES);
  hasher.hash(out.bytes.subarray(8, out.length));
  out.patchU32(0, hasher.low);
  out.patchU32(4, hasher.high);
  return take ? out.take() : out.finish();
}

export interface Frame {
  readonly kind: number;
  /** A view into the message, not a copy. */
  readonly body: Uint8Array;
}

/** Validates and decodes the frame in a socket message. Throws `DecodeError` if it is invalid. */
export function openFrame(message: Uint8Array, hasher: Hasher, bytesMax: number): Frame {
  if (message.length < FRAME_HEADER_BYTES) {
    throw new DecodeError(`a message of ${message.length} bytes is shorter than a frame header`);
  }
  if (message.length > bytesMax) {
    throw new DecodeError(`a frame of ${message.length} bytes is over the limit of ${bytesMax}`);
  }
  const header = new Reader(message, 0, FRAME_HEADER_BYTES);
  const low = header.u32();
  const high = header.u32();
  const magic = header.u16();
  const version = header.u8();
  const kind = header.u8();
  const length = header.u32();
  if (magic !== MAGIC) throw new DecodeError('these bytes are not a Flotilla frame (wrong magic)');
  if (version !== FRAME_VERSION) {
    throw new DecodeError(`frame version ${version} is not supported (only ${FRAME_VERSION})`, { version });
  }
  if (length !== message.length - FRAME_HEADER_BYTES) {
    throw new DecodeError(`a frame declares ${length} bytes but has ${message.length - FRAME_HEADER_BYTES}`);
  }
  hasher.hash(message.subarray(8));
  if (hasher.low !== low || hasher.high !== high) {
    throw new DecodeError('frame checksum mismatch', { kind });
  }
  return { kind, body: message.subarray(FRAME_HEADER_BYTES) };
}
