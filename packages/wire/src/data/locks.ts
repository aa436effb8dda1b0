import { EMPTY_BYTES, Reader, Writer } from '@flotilla/base';
import { limits } from '../limits.ts';

/**
 * Lock queues. The `value` of their commands, and the body of a lock wait (`FrameKind.turn`):
 *
 *   acquire:    waiter u48 · value of the record
 *   leaveQueue: waiter u48
 *   lock wait:  request u32 · gid u32 · shard u16 · waiter u48 · key bytes16
 *
 * The client chooses a waiter's ID at random. An `acquire` that must wait has a conflict with the shard's revision.
 *
 * The results of a wait are: may continue u8 · token u53. The token is that of a handover to the waiter. If it is 0, the
 * waiter repeats its `acquire`: at once if it may continue, and otherwise after a backoff.
 */

export const WAITER_BYTES = 6;
/** The ID of a caller that does not wait. */
export const NO_WAITER = 0;

/** Constants of entry format 3. */
export const lockLimits = {
  /** Further waiters get no place, and repeat their `acquire` after a backoff. */
  waitersPerShard: 16_384,
  /** A place lasts for the lock's TTL after its last renewal, but no longer than this many ms. */
  placeTtlMax: 30_000,
  /** A handover leaves the expiry of the place, so it is made only within this share of the TTL after a renewal. */
  handoverWithin: 0.1,
} as const;

export interface LockWaitRequest {
  readonly request: number;
  readonly gid: number;
  readonly shard: number;
  readonly waiter: number;
  readonly key: Uint8Array;
}

function writeWaiter(out: Writer, waiter: number): void {
  out.u32(waiter % 2 ** 32);
  out.u16(Math.floor(waiter / 2 ** 32));
}

function readWaiter(from: Reader): number {
  return from.u32() + from.u16() * 2 ** 32;
}

/** Returns the waiter's ID followed by `rest`. */
export function withWaiter(waiter: number, rest: Uint8Array = EMPTY_BYTES): Uint8Array {
  const out = new Writer(WAITER_BYTES + rest.length);
  writeWaiter(out, waiter);
  out.raw(rest);
  return out.take();
}

export function waiterOf(bytes: Uint8Array): number {
  return readWaiter(new Reader(bytes));
}

export function writeLockWaitRequest(out: Writer, lockWait: LockWaitRequest): void {
  out.u32(lockWait.request);
  out.u32(lockWait.gid);
  out.u16(lockWait.shard);
  writeWaiter(out, lockWait.waiter);
  out.bytes16(lockWait.key);
}

export function readLockWaitRequest(from: Reader): LockWaitRequest {
  const head = { request: from.u32(), gid: from.u32(), shard: from.u16(), waiter: readWaiter(from) };
  const key = new Uint8Array(from.bytes16(limits.keyBytes));
  from.expectEnd();
  return { ...head, key };
}
