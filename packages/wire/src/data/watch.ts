import { concatBytes, DecodeError, type Reader, type Writer } from '@flotilla/base';
import { limits } from '../limits.ts';
import { type Result, readResult, Status } from './results.ts';

/**
 * Messages of watches, since protocol 2. A feed makes a shard record the changes that match a filter, as events. A
 * client reads them with one poll per group.
 *
 *   filter:   kind u8 · key or prefix
 *   poll:     request u32 · gid u32 · may wait u8 · bytes u32 · filter bytes16 · count u32 · positions
 *   position: shard u16 · epoch u32 · depth u8 · revision u53
 *   results:  waited ms u32 · one result per position
 *   events:   status u8 · revision u53 · more u8 · count u32 · events
 *   event:    revision u53 · createVersion u53 (0: deleted) · key bytes16 · value bytes32
 */

/** Constants of the entry format, not settings. All apply per shard. Times in ms. */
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

/** The longest time for which a store holds a poll that has nothing to report. */
export const POLL_WAIT_MS = 10_000;
/** Event bytes after which a store ends its response to a poll. */
export const POLL_BYTES_MAX = 1_048_576;

const POSITION_BYTES = 15;
const EVENT_HEAD_BYTES = 22;

export const FilterKind = { key: 1, prefix: 2 } as const;
export type FilterKind = (typeof FilterKind)[keyof typeof FilterKind];

export interface WatchFilter {
  readonly kind: FilterKind;
  readonly key: Uint8Array;
}

const FILTER_BYTES_MAX = 1 + limits.keyBytes;

export function encodeFilter({ kind, key }: WatchFilter): Uint8Array {
  return concatBytes(Uint8Array.of(kind), key);
}

/** Returns undefined if the bytes are not a filter. The key is a copy. */
export function decodeFilter(bytes: Uint8Array): WatchFilter | undefined {
  const kind = bytes[0];
  const isValid = kind === FilterKind.prefix || (kind === FilterKind.key && bytes.length > 1);
  return isValid && bytes.length <= FILTER_BYTES_MAX
    ? { kind, key: Uint8Array.from(bytes.subarray(1)) }
    : undefined;
}

/** The reader has every matching event of the shard up to `revision`. */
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
  /** The last event of the response may exceed it. */
  readonly bytesMax: number;
  readonly filter: WatchFilter;
  readonly positions: readonly PollPosition[];
}

export function writePoll(out: Writer, poll: Poll): void {
  out.u32(poll.request);
  out.u32(poll.gid);
  out.bool(poll.mayWait);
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
  const head = { request: from.u32(), gid: from.u32(), mayWait: from.bool(), bytesMax: from.u32() };
  const filter = decodeFilter(from.bytes16(FILTER_BYTES_MAX));
  if (filter === undefined) throw new DecodeError('a poll with an invalid filter');
  const positions: PollPosition[] = [];
  for (let left = from.count(limits.shardCountMax, POSITION_BYTES); left > 0; left--) {
    positions.push({ shard: from.u16(), epoch: from.u32(), depth: from.u8(), revision: from.u53() });
  }
  from.expectEnd();
  return { ...head, filter, positions };
}

/** One change of one key. */
export interface ShardEvent {
  /** Unique in the shard. For a put, the version of the record. */
  readonly revision: number;
  /** 0 if the key was deleted. */
  readonly createVersion: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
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

export function writeEvent(out: Writer, event: ShardEvent): void {
  out.u53(event.revision);
  out.u53(event.createVersion);
  out.bytes16(event.key);
  out.bytes32(event.value);
}

export function endEvents(out: Writer, at: number, count: number, revision: number, more: boolean): void {
  out.patchU53(at, revision);
  out.patchU8(at + 8, Number(more));
  out.patchU32(at + 9, count);
}

/** Reads the result for one position; byte fields are views into the reader's bytes. */
export function readPollResult(from: Reader): EventsResult | Result {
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
    });
  }
  return { status: Status.events, revision, more, events };
}

/** What an event counts against the limits of a history, a poll and a client's buffer. */
export function eventWeight({ key, value }: ShardEvent): number {
  return watchLimits.eventOverheadBytes + key.length + value.length;
}
