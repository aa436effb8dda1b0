import { DecodeError, type Reader, utf8Decode, utf8Encode, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';

/**
 * Write and reply frames between a client and a store.
 *
 *   write:  request u32 · gid u32 · time left ms u32 · entry (to the end of the frame)
 *   reply:  (request u32 · status u8 · fields by status)…
 *
 * A store sends one reply frame per connection and turn.
 */

export const WRITE_HEAD_BYTES = 12;

export interface WriteHead {
  readonly request: number;
  readonly gid: number;
  readonly timeLeftMs: number;
}

export function writeWriteHead(out: Writer, head: WriteHead): void {
  out.u32(head.request);
  out.u32(head.gid);
  out.u32(head.timeLeftMs);
}

export function readWriteHead(from: Reader): WriteHead {
  return { request: from.u32(), gid: from.u32(), timeLeftMs: from.u32() };
}

export const BatchStatus = {
  /** Results of all commands or reads in order: length u32 · results. */
  results: 0,
  /** Not the leader; nothing was proposed. leader store bytes16 (empty: unknown) · its address bytes16. */
  notLeader: 1,
  /** No replica of that group runs here; nothing was proposed. */
  noGroup: 2,
  /** Rejected before it was proposed: retry after ms u32 · reason text. */
  overloaded: 3,
  /** Proposed, but leadership was lost before the outcome was known. */
  unknown: 4,
  /** The deadline passed before it was proposed. */
  expired: 5,
  /** The batch is malformed or exceeds a limit; nothing was proposed: reason text. */
  malformed: 6,
  /** The replica cannot serve the requested read level now: retry after ms u32 · reason text. */
  notNow: 7,
  /** The caller lacks the permission for a poll or a backup step: reason text. */
  denied: 8,
} as const;
export type BatchStatus = (typeof BatchStatus)[keyof typeof BatchStatus];

/** Replaces the status `results` if no entry was applied between the reads of a batch. Clients ask for it in their hello. */
const ONE_STATE_RESULTS = 9;

export type BatchReply =
  | {
      readonly request: number;
      readonly status: typeof BatchStatus.results;
      readonly results: Reader;
      readonly isOneState?: true;
    }
  | {
      readonly request: number;
      readonly status: typeof BatchStatus.notLeader;
      readonly leader: string;
      readonly address: string;
    }
  | {
      readonly request: number;
      readonly status: typeof BatchStatus.overloaded | typeof BatchStatus.notNow;
      readonly retryAfterMs: number;
      readonly why: string;
    }
  | {
      readonly request: number;
      readonly status: typeof BatchStatus.malformed | typeof BatchStatus.denied;
      readonly why: string;
    }
  | {
      readonly request: number;
      readonly status: typeof BatchStatus.noGroup | typeof BatchStatus.unknown | typeof BatchStatus.expired;
    };

/** Begins a reply with results. Returns the offset to pass to {@link endResults}. */
export function beginResults(out: Writer, request: number): number {
  out.u32(request);
  out.u8(BatchStatus.results);
  return out.reserve(4);
}

export function endResults(out: Writer, lengthAt: number): void {
  out.patchU32(lengthAt, out.length - lengthAt - 4);
}

/** Marks the results that {@link beginResults} has begun as those of one state. */
export function markOneState(out: Writer, lengthAt: number): void {
  out.patchU8(lengthAt - 1, ONE_STATE_RESULTS);
}

/** The request number and the status, which precede the length of the results. */
const REPLY_HEADER_BYTES = 5;

/** Removes a reply that {@link beginResults} has begun. */
export function discardResults(out: Writer, lengthAt: number): void {
  out.length = lengthAt - REPLY_HEADER_BYTES;
}

export function writeNotLeader(out: Writer, request: number, leader: string, address: string): void {
  out.u32(request);
  out.u8(BatchStatus.notLeader);
  out.bytes16(utf8Encode(leader));
  out.bytes16(utf8Encode(address));
}

export function writeBatchWait(
  out: Writer,
  request: number,
  status: typeof BatchStatus.overloaded | typeof BatchStatus.notNow,
  retryAfterMs: number,
  why: string,
): void {
  out.u32(request);
  out.u8(status);
  out.u32(retryAfterMs);
  out.text(why);
}

export function writeMalformed(out: Writer, request: number, why: string): void {
  out.u32(request);
  out.u8(BatchStatus.malformed);
  out.text(why);
}

export function writeBatchDenied(out: Writer, request: number, why: string): void {
  out.u32(request);
  out.u8(BatchStatus.denied);
  out.text(why);
}

export function writeBatchStatus(
  out: Writer,
  request: number,
  status: typeof BatchStatus.noGroup | typeof BatchStatus.unknown | typeof BatchStatus.expired,
): void {
  out.u32(request);
  out.u8(status);
}

/** Reads the next reply of a frame and moves past it; `results` is a reader over its own range. */
export function readBatchReply(from: Reader, makeReader: (bytes: Uint8Array) => Reader): BatchReply {
  const request = from.u32();
  const status = from.u8() as BatchStatus | typeof ONE_STATE_RESULTS;
  switch (status) {
    case ONE_STATE_RESULTS: {
      const results = makeReader(from.bytes32(limits.peerFrameBytes));
      return { request, status: BatchStatus.results, results, isOneState: true };
    }
    case BatchStatus.results:
      return { request, status, results: makeReader(from.bytes32(limits.peerFrameBytes)) };
    case BatchStatus.notLeader:
      return {
        request,
        status,
        leader: utf8Decode(from.bytes16(64)),
        address: utf8Decode(from.bytes16(limits.addressBytes)),
      };
    case BatchStatus.overloaded:
    case BatchStatus.notNow:
      return { request, status, retryAfterMs: from.u32(), why: from.text(1024) };
    case BatchStatus.malformed:
    case BatchStatus.denied:
      return { request, status, why: from.text(1024) };
    case BatchStatus.noGroup:
    case BatchStatus.unknown:
    case BatchStatus.expired:
      return { request, status };
    default:
      // An unknown status has an unknown length, so it cannot be skipped.
      throw new DecodeError(`unknown batch status ${status}`, { status });
  }
}
