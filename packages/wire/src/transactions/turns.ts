import { DecodeError, type Reader, type Writer } from '@flotilla/base';
import { beginResults, endResults } from '../data/requests.ts';
import { limits } from '../limits.ts';

/**
 * A transaction asks the leader of a shard for its turn on a contended key, or ends that turn.
 *
 *   keyTurn:  request u32 · gid u32 · shard u16 · priority u53 · mode u8 · age ms u32 · key bytes16
 *   results:  `TurnAnswer` u8
 *
 * The connection and the priority identify the transaction.
 */

/** `none` ends a turn or a wait, and gets no reply. */
export const TurnMode = { none: 0, shared: 1, exclusive: 2 } as const;
export type TurnMode = (typeof TurnMode)[keyof typeof TurnMode];

export const TurnAnswer = {
  granted: 0,
  grantedAfterWait: 1,
  /** The request has left the queue. Repeating it restores its position. */
  dropped: 2,
  /** This store does not lead a group that serves the shard at that depth. */
  elsewhere: 3,
} as const;
export type TurnAnswer = (typeof TurnAnswer)[keyof typeof TurnAnswer];

export interface KeyTurnRequest {
  readonly request: number;
  readonly gid: number;
  /** Includes the depth; see `shardField`. */
  readonly shard: number;
  readonly priority: number;
  readonly mode: TurnMode;
  /** The time since the transaction started. Unlike the priority, it does not depend on the client's wall clock. */
  readonly ageMs: number;
  /** A key, or the start of a scanned range. */
  readonly key: Uint8Array;
}

export function writeKeyTurnRequest(out: Writer, turn: KeyTurnRequest): void {
  out.u32(turn.request);
  out.u32(turn.gid);
  out.u16(turn.shard);
  out.u53(turn.priority);
  out.u8(turn.mode);
  out.u32(turn.ageMs);
  out.bytes16(turn.key);
}

/** Decodes a request. The key is a view. Throws `DecodeError` if the request is malformed. */
export function readKeyTurnRequest(from: Reader): KeyTurnRequest {
  const turn = {
    request: from.u32(),
    gid: from.u32(),
    shard: from.u16(),
    priority: from.u53(),
    mode: from.u8() as TurnMode,
    ageMs: from.u32(),
    key: from.bytes16(limits.keyBytes + 1),
  };
  from.expectEnd();
  if (turn.mode > TurnMode.exclusive) throw new DecodeError(`unknown turn mode ${turn.mode}`);
  return turn;
}

export function writeTurnAnswer(out: Writer, request: number, answer: TurnAnswer): void {
  const lengthAt = beginResults(out, request);
  out.u8(answer);
  endResults(out, lengthAt);
}
