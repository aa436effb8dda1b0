import { DecodeError, putU53, Reader, u32At, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';
import { features } from '../versions.ts';

/**
 * An entry of a data group. The client encodes a batch once, reserving space for this header. The leader
 * fills in the timestamp and refusal bits in place, and the same bytes are logged, replicated and applied.
 *
 *   format u8 · kind u8 · count u16 · timestamp u53 · refused, one bit per command · body
 *
 * Body of a client batch: session 16 bytes · floor u53 · commands (see `commands.ts`).
 */

/** The format of entries that use no newer feature. Every group accepts it. */
export const ENTRY_FORMAT = 1;
export const ENTRY_HEAD_BYTES = 12;
export const SESSION_BYTES = 16;
/** A session ID ends with the ID of its user, so knowing another user's session gives no access to it. */
export const SESSION_USER_AT: number = SESSION_BYTES - 4;
const SESSION_USERS = 2 ** 24;
/** The session of a batch whose commands need none. */
export const NO_SESSION: Uint8Array = new Uint8Array(SESSION_BYTES);

export const EntryBody = {
  /** Commands of one client session. */
  clientBatch: 1,
  /** Removes records and sessions that have expired by the shard's log time. */
  time: 2,
  /** One step of a move, or the first activation of a shard. */
  move: 3,
  /** Switches the group to the format of this entry. It has no body. Since format 2. */
  upgrade: 4,
  /** Sets, renews or drops the marks of a backup. Since format 2. */
  backup: 5,
  /** Advances the split of a shard. Since format 2. */
  split: 6,
  /** Sets the group's limits on feeds and histories. Since format 3. */
  watchPolicy: 7,
  /** Moves values to or from the object store, or samples the age of records. Since format 3. */
  tier: 8,
  /** Starts the hash chains of signed evidence. It changes no data. Since format 3. */
  startChain: 9,
  /** Removes session rows of a shard before they expire. Since format 4. */
  eviction: 10,
  /** Opens, acknowledges or closes the journals for restore points. Since format 4. */
  journal: 11,
  /** Undoes splits of shards that a resync has emptied. Since format 6. */
  merge: 12,
  /** Creates the empty ranges of a restore. Since format 6. */
  createRanges: 13,
} as const;
export type EntryBody = (typeof EntryBody)[keyof typeof EntryBody];

/** The format that introduced each kind. In an entry of an older format the kind is unknown, permanently. */
const kindFormats: { readonly [K in EntryBody]: number } = {
  [EntryBody.clientBatch]: 1,
  [EntryBody.time]: 1,
  [EntryBody.move]: 1,
  [EntryBody.upgrade]: features.upgrades,
  [EntryBody.backup]: features.backups,
  [EntryBody.journal]: features.journals,
  [EntryBody.split]: features.doubling,
  [EntryBody.merge]: features.resync,
  [EntryBody.createRanges]: features.rangeCreation,
  [EntryBody.watchPolicy]: features.watchPolicy,
  [EntryBody.tier]: features.tiering,
  [EntryBody.startChain]: features.evidence,
  [EntryBody.eviction]: features.sessionEviction,
};

/** Returns the kind of an entry, or undefined if its format has no such kind. */
export function entryBodyOf({ kind, format }: EntryHead): EntryBody | undefined {
  const since: number | undefined = kindFormats[kind as EntryBody];
  return since !== undefined && since <= format ? (kind as EntryBody) : undefined;
}

export interface EntryHead {
  readonly format: number;
  readonly kind: number;
  readonly count: number;
  /** Log time in ms. */
  readonly stamp: number;
  /** Where the refusal bits begin in the entry's bytes. */
  readonly refusedAt: number;
  /** Where the body begins. */
  readonly bodyAt: number;
}

export function refusedBytes(count: number): number {
  return (count + 7) >> 3;
}

/** Writes a header with a zero timestamp and no refusals. Returns the entry's offset. */
export function beginEntry(
  out: Writer,
  kind: EntryBody,
  count: number,
  format: number = ENTRY_FORMAT,
): number {
  const at = out.length;
  out.u8(format);
  out.u8(kind);
  out.u16(count);
  out.u53(0);
  const bits = out.reserve(refusedBytes(count));
  out.bytes.fill(0, bits, out.length);
  return at;
}

/** Decodes the header. Throws `DecodeError` if it is truncated. Does not validate format or kind. */
export function readEntryHead(entry: Uint8Array): EntryHead {
  const from = new Reader(entry);
  const format = from.u8();
  const kind = from.u8();
  const count = from.u16();
  const stamp = from.u53();
  const refusedAt = from.at;
  from.skip(refusedBytes(count));
  return { format, kind, count, stamp, refusedAt, bodyAt: from.at };
}

/** Reads only the header, without validation. */
export function isClientBatch(entry: Uint8Array): boolean {
  return entry[1] === EntryBody.clientBatch;
}

/** Returns the command count from the header, without validation. */
export function entryCount(entry: Uint8Array): number {
  return (entry[2] ?? 0) | ((entry[3] ?? 0) << 8);
}

/** Sets the timestamp in place. The leader calls this before it proposes the entry. */
export function stampEntry(entry: Uint8Array, stamp: number): void {
  putU53(entry, 4, stamp);
}

export function refuseCommand(entry: Uint8Array, head: EntryHead, at: number): void {
  const byte = head.refusedAt + (at >> 3);
  entry[byte] = (entry[byte] as number) | (1 << (at & 7));
}

export function isRefused(entry: Uint8Array, head: EntryHead, at: number): boolean {
  return ((entry[head.refusedAt + (at >> 3)] as number) & (1 << (at & 7))) !== 0;
}

/** Clears the timestamp and refusal bits, which only the leader may set. */
export function clearLeaderPart(entry: Uint8Array, head: EntryHead): void {
  stampEntry(entry, 0);
  entry.fill(0, head.refusedAt, head.bodyAt);
}

/** `openedAt` of a session id: ms since 1970, from the first six bytes. */
export function sessionOpenedAt(session: Uint8Array): number {
  if (session.length !== SESSION_BYTES) throw new DecodeError(`a session id of ${session.length} bytes`);
  let openedAt = 0;
  for (let at = 0; at < 6; at++) openedAt = openedAt * 256 + (session[at] as number);
  return openedAt;
}

/**
 * The user whose share of a shard's rows a session counts against, or 0 for none. Stores before version 0.4.0 leave random
 * bytes there if a client has no user, so a very large ID counts as none.
 */
export function sessionUser(session: Uint8Array): number {
  const id = u32At(session, SESSION_USER_AT);
  return id < SESSION_USERS ? id : 0;
}

/** A new session id: six bytes of time (ms) and ten random ones. */
export function makeSession(openedAtMs: number, random: { u32(): number }): Uint8Array {
  const session = new Uint8Array(SESSION_BYTES);
  let rest = Math.floor(openedAtMs);
  for (let at = 5; at >= 0; at--) {
    session[at] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  for (let at = 6; at < SESSION_BYTES; at++) session[at] = random.u32() & 0xff;
  return session;
}

export interface BatchHead {
  readonly session: Uint8Array;
  readonly floor: number;
}

export function writeBatchHead(out: Writer, head: BatchHead): void {
  out.raw(head.session);
  out.u53(head.floor);
}

export function readBatchHead(from: Reader): BatchHead {
  return { session: from.raw(SESSION_BYTES), floor: from.u53() };
}

/** The largest entry that a group accepts. */
export const ENTRY_BYTES_MAX: number = limits.batchBytes;
