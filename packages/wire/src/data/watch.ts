import { concatBytes, DecodeError, putU32, putU53, type Reader, u32At, Writer } from '@flotilla/base';
import { limits } from '../limits.ts';
import { POSITION_BYTES } from './open-polls.ts';
import { type Result, readResult, Status } from './results.ts';

/**
 * Messages of watches. A feed makes a shard record the changes that match a filter, as events. A
 * client reads them with one poll per group.
 *
 *   filter:   kind u8, plus 128 for previous values · key or prefix
 *   poll:     request u32 · gid u32 · wait u8 · bytes u32 · filter bytes16 · count u32 · positions
 *   position: shard u16 · epoch u32 · depth u8 · revision u53
 *   results:  waited ms u32 · one result per position
 *   events:   status u8 · revision u53 · more u8 · count u32 · events
 *   event:    revision u53 · createVersion u53 (0: deleted) · key bytes16 · value bytes32
 *             [has previous u8 · [previous bytes32]]
 *
 * `wait` is 0, 1 for `mayWait`, 2 for `isStanding`, or 3 for `staysOpen`. A standing poll without positions is a heartbeat. It
 * waits like an ordinary poll, and its results confirm that the connection's standing polls in that group have nothing to report:
 *
 *   results:  waited ms u32 · last request u32 · count u32 · excepted request u32…
 */

/** The limits of format 2, which apply per shard. From format 3 on, a group has a `WatchPolicy`. Times in ms. */
export const watchLimits = {
  prefixFeeds: 256,
  keyFeeds: 4096,
  /** A feed is removed this long after its last renewal. */
  feedLife: 3_600_000,
  /** A feed that was not renewed for this long gives way to a new one if the shard is at its limit. */
  feedIdle: 900_000,
  eventLife: 3_600_000,
  historyBytes: 8_388_608,
  /** What an event counts towards `historyBytes`, besides its key and value. */
  eventOverheadBytes: 128,
} as const;

/** At format 3, a watch renews its feeds within this time. They outlive a renewal by this plus the retention time. */
export const FEED_RENEWAL_MS = 1_800_000;
/** A feed without a poll counts as unused after this time. */
export const FEED_GRACE_MS = 3_000;
/** The longest time for which a store holds a poll that has nothing to report, unless it is a standing one. */
export const POLL_WAIT_MS = 10_000;
/** Event bytes after which a store ends its response to a poll. */
export const POLL_BYTES_MAX = 1_048_576;

const EVENT_HEAD_BYTES = 22;
const PREVIOUS_HEAD_BYTES = 5;

export const FilterKind = { key: 1, prefix: 2 } as const;
export type FilterKind = (typeof FilterKind)[keyof typeof FilterKind];

export interface WatchFilter {
  readonly kind: FilterKind;
  readonly key: Uint8Array;
  /** The events carry previous values. Since format 3. */
  readonly previous?: boolean;
}

const PREVIOUS_BIT = 128;
const STANDING = 2;
const OPEN = 3;
const FILTER_BYTES_MAX = 1 + limits.keyBytes;

export function encodeFilter({ kind, key, previous }: WatchFilter): Uint8Array {
  return concatBytes(Uint8Array.of(previous === true ? kind | PREVIOUS_BIT : kind), key);
}

/** Returns undefined if the bytes are not a filter. The key is a copy. */
export function decodeFilter(bytes: Uint8Array): WatchFilter | undefined {
  const kind = (bytes[0] ?? 0) & ~PREVIOUS_BIT;
  const isValid = kind === FilterKind.prefix || (kind === FilterKind.key && bytes.length > 1);
  if (!isValid || bytes.length > FILTER_BYTES_MAX) return undefined;
  const key = new Uint8Array(bytes.subarray(1));
  return bytes[0] === kind ? { kind, key } : { kind, key, previous: true };
}

/**
 * What the leader adds to `openFeed` and `renewFeed`, in place of the command's key. Apply reads it from format 3 on.
 *
 *   owner u32 · victim u53
 */
export interface FeedStamp {
  /** The ID of the client's user, or 0 if it has none. */
  readonly owner: number;
  /** The revision of the last renewal of an unused feed that may give way to this one, or 0. */
  readonly victim: number;
}

const FEED_STAMP_BYTES = 12;

export function encodeFeedStamp({ owner, victim }: FeedStamp): Uint8Array {
  const bytes = new Uint8Array(FEED_STAMP_BYTES);
  putU32(bytes, 0, owner);
  putU53(bytes, 4, victim);
  return bytes;
}

/** Accepts any bytes, because apply must not fail. */
export function decodeFeedStamp(bytes: Uint8Array): FeedStamp {
  if (bytes.length !== FEED_STAMP_BYTES) return { owner: 0, victim: 0 };
  return { owner: u32At(bytes, 0), victim: u32At(bytes, 4) + u32At(bytes, 8) * 2 ** 32 };
}

/** A position in a shard's history. The reader has every matching event of the shard up to `revision`. */
export interface WatchPosition {
  readonly shard: number;
  /** See `shardField`. */
  readonly depth: number;
  readonly revision: number;
}

export interface PollPosition extends WatchPosition {
  readonly epoch: number;
}

export interface Poll {
  readonly request: number;
  readonly gid: number;
  /** Whether the store may hold the poll until there is something to report. */
  readonly mayWait: boolean;
  /**
   * The store holds the poll until it has something to report or is cancelled. With a `bytesMax` of 0, events do not end
   * the wait either, and the poll only shows that its feeds are in use.
   */
  readonly isStanding?: boolean;
  /**
   * A standing poll gets several replies, which together take `bytesMax`. It needs the capability `openPolls`, and positions in
   * ascending order of their shards. `open-polls.ts` describes the replies.
   */
  readonly staysOpen?: boolean;
  /** The last event of the response may exceed it. */
  readonly bytesMax: number;
  readonly filter: WatchFilter;
  readonly positions: readonly PollPosition[];
}

export function writePoll(out: Writer, poll: Poll): void {
  out.u32(poll.request);
  out.u32(poll.gid);
  if (poll.staysOpen === true) out.u8(OPEN);
  else out.u8(poll.isStanding === true ? STANDING : Number(poll.mayWait));
  out.u32(poll.bytesMax);
  out.bytes16(encodeFilter(poll.filter));
  out.u32(poll.positions.length);
  for (const { shard, epoch, depth, revision } of poll.positions) {
    out.u16(shard);
    out.u32(epoch);
    out.u8(depth);
    out.u53(revision);
  }
}

/** Throws `DecodeError` if the poll is malformed. The result does not refer to the reader's bytes. */
export function readPoll(from: Reader): Poll {
  const [request, gid, wait, bytesMax] = [from.u32(), from.u32(), from.u8(), from.u32()];
  if (wait > OPEN) throw new DecodeError(`a poll with wait mode ${wait}`, { wait });
  const filter = decodeFilter(from.bytes16(FILTER_BYTES_MAX));
  if (filter === undefined) throw new DecodeError('a poll with an invalid filter');
  const positions: PollPosition[] = [];
  for (let left = from.count(limits.shardCountMax, POSITION_BYTES); left > 0; left--) {
    positions.push({ shard: from.u16(), epoch: from.u32(), depth: from.u8(), revision: from.u53() });
  }
  from.expectEnd();
  const poll = { request, gid, mayWait: wait > 0, isStanding: wait >= STANDING, bytesMax, filter, positions };
  if (wait !== OPEN) return poll;
  const isAscending = positions.every(({ shard }, at) => shard > (positions[at - 1]?.shard ?? -1));
  if (!isAscending || positions.length === 0 || bytesMax === 0)
    throw new DecodeError('a poll that stays open needs a byte limit, and positions in ascending order');
  return { ...poll, staysOpen: true };
}

/** The results of a heartbeat. */
export interface Confirmation {
  /** The last standing poll that the store has received on the connection. */
  readonly lastRequest: number;
  /** The standing polls that it is about to answer. */
  readonly excepted: readonly number[];
}

export function writeConfirmation(out: Writer, { lastRequest, excepted }: Confirmation): void {
  out.u32(lastRequest);
  out.u32(excepted.length);
  for (const request of excepted) out.u32(request);
}

export function readConfirmation(from: Reader): Confirmation {
  const lastRequest = from.u32();
  return { lastRequest, excepted: Array.from({ length: from.count(from.remaining, 4) }, () => from.u32()) };
}

/** One change of one key. */
export interface ShardEvent {
  /** Unique in the shard. For a put, the version of the record. */
  readonly revision: number;
  /** 0 if the key was deleted. */
  readonly createVersion: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The value that was replaced or deleted, if there was one, the filter asks for it, and it is not a lost cold value. */
  readonly previous?: Uint8Array | undefined;
}

export interface EventsResult {
  readonly status: typeof Status.events;
  /** The reader's next position. */
  readonly revision: number;
  /** The shard may have further events for this reader. */
  readonly more: boolean;
  readonly events: readonly ShardEvent[];
}

/** Begins the events of one shard. Returns the offset to pass to {@link endEvents}. */
export function beginEvents(out: Writer): number {
  out.u8(Status.events);
  return out.reserve(13);
}

export function writeEvent(out: Writer, event: ShardEvent, withPrevious = false): void {
  out.u53(event.revision);
  out.u53(event.createVersion);
  out.bytes16(event.key);
  out.bytes32(event.value);
  if (!withPrevious) return;
  out.bool(event.previous !== undefined);
  if (event.previous !== undefined) out.bytes32(event.previous);
}

/** Returns a copy of encoded events without the previous values in these ranges, which are in ascending order. */
export function withoutPreviousValues(
  events: Writer,
  ranges: readonly { readonly at: number; readonly length: number }[],
): Writer {
  const out = new Writer(events.length);
  let from = 0;
  for (const { at, length } of ranges) {
    out.raw(events.bytes.subarray(from, at - PREVIOUS_HEAD_BYTES));
    out.bool(false);
    from = at + length;
  }
  out.raw(events.bytes.subarray(from, events.length));
  return out;
}

export function endEvents(out: Writer, at: number, count: number, revision: number, more: boolean): void {
  out.patchU53(at, revision);
  out.patchU8(at + 8, Number(more));
  out.patchU32(at + 9, count);
}

/** Reads the result for one position; byte fields are views into the reader's bytes. */
export function readPollResult(from: Reader, withPrevious = false): EventsResult | Result {
  if (from.bytes[from.at] !== Status.events) return readResult(from);
  from.skip(1);
  const revision = from.u53();
  const more = from.bool();
  const events: ShardEvent[] = [];
  for (let left = from.count(POLL_BYTES_MAX, EVENT_HEAD_BYTES); left > 0; left--) {
    events.push({
      revision: from.u53(),
      createVersion: from.u53(),
      key: from.bytes16(limits.keyBytes),
      value: from.bytes32(limits.valueBytes),
      previous: withPrevious && from.bool() ? from.bytes32(limits.valueBytes) : undefined,
    });
  }
  return { status: Status.events, revision, more, events };
}

/** What an event counts against the limits of a history, a poll and a client's buffer. */
export function eventWeight({ key, value, previous }: ShardEvent): number {
  return watchLimits.eventOverheadBytes + key.length + value.length + (previous?.length ?? 0);
}
