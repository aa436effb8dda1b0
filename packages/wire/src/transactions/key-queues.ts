import { DecodeError, type Reader, type Writer } from '@flotilla/base';
import { beginResults, endResults } from '../data/requests.ts';
import { limits } from '../limits.ts';

/**
 * A transaction asks the leader of a shard for its ticket on a contended key, or ends that ticket.
 *
 *   keyTurn:  request u32 · gid u32 · shard u16 · priority u53 · mode u8 · age ms u32 · key bytes16
 *   results:  `KeyQueueAnswer` u8
 *
 * The connection and the priority identify the transaction.
 */

/** `none` ends a ticket or a wait, and gets no reply. */
export const KeyQueueMode = { none: 0, shared: 1, exclusive: 2 } as const;
export type KeyQueueMode = (typeof KeyQueueMode)[keyof typeof KeyQueueMode];

export const KeyQueueAnswer = {
  granted: 0,
  grantedAfterWait: 1,
  /** The request has left the queue. Repeating it restores its position. */
  dropped: 2,
  /** This store does not lead a group that serves the shard at that depth. */
  elsewhere: 3,
} as const;
export type KeyQueueAnswer = (typeof KeyQueueAnswer)[keyof typeof KeyQueueAnswer];

export interface KeyQueueRequest {
  readonly request: number;
  readonly gid: number;
  /** Includes the depth; see `shardField`. */
  readonly shard: number;
  readonly priority: number;
  readonly mode: KeyQueueMode;
  /** The time since the transaction started. Unlike the priority, it does not depend on the client's wall clock. */
  readonly ageMs: number;
  /** A key, or the start of a scanned range. */
  readonly key: Uint8Array;
}

export function writeKeyQueueRequest(out: Writer, wanted: KeyQueueRequest): void {
  out.u32(wanted.request);
  out.u32(wanted.gid);
  out.u16(wanted.shard);
  out.u53(wanted.priority);
  out.u8(wanted.mode);
  out.u32(wanted.ageMs);
  out.bytes16(wanted.key);
}

/** Decodes a request. The key is a view. Throws `DecodeError` if the request is malformed. */
export function readKeyQueueRequest(from: Reader): KeyQueueRequest {
  const wanted = {
    request: from.u32(),
    gid: from.u32(),
    shard: from.u16(),
    priority: from.u53(),
    mode: from.u8() as KeyQueueMode,
    ageMs: from.u32(),
    key: from.bytes16(limits.keyBytes + 1),
  };
  from.expectEnd();
  if (wanted.mode > KeyQueueMode.exclusive) throw new DecodeError(`unknown turn mode ${wanted.mode}`);
  return wanted;
}

export function writeKeyQueueAnswer(out: Writer, request: number, answer: KeyQueueAnswer): void {
  const lengthAt = beginResults(out, request);
  out.u8(answer);
  endResults(out, lengthAt);
}
