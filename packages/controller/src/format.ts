import { assert, isCount, putU53, putU53Big, Reader, u64BigAt } from '@flotilla/base';

/**
 * Format of controller entries and stored state. Apply depends on these values, so changing any of them
 * requires a new entry format, which is used only after `upgrade finalize`. An entry carries the oldest
 * format that can express its command.
 *
 *   entry: format u8 · timestamp u53 · control value { request, author, command }
 *
 * All keys start with the group's prefix. No value contains it, so a snapshot copies the rows unchanged.
 *
 *   1                                   meta (`ControllerGroup`)
 *   2 · number u64 big-endian           one config, usually as a delta; never deleted (`ConfigHistory`)
 *   3 · sequence u64 big-endian         one response, stored for deduplication
 *   4 · storeId · 0 · incarnation       highest address version of a former store incarnation
 *   5                                   the latest config in full (`ConfigHistory`)
 */
export const CONTROLLER_ENTRY_FORMAT = 1;
const HEAD_BYTES = 9;

export const Row = { meta: 1, config: 2, answer: 3, formerIncarnation: 4, newestConfig: 5 } as const;
export type Row = (typeof Row)[keyof typeof Row];

export const controllerLimits = {
  /** Responses stored for deduplication. The oldest is evicted first. */
  answersKept: 1024,
  /** Maximum groups per join or leave, which keeps the entry small and the messages readable. */
  groupsPerChange: 256,
  /** Interval at which the history stores a full config instead of a delta. */
  configsPerCopy: 64,
  authorBytes: 256,
  clusterIdBytes: 64,
  incarnationBytes: 64,
  zoneBytes: 256,
} as const;

/** Writes the log time, in ms, into an entry. The leader calls this before proposing. */
export function stampControllerEntry(entry: Uint8Array, stamp: number): void {
  assert(
    entry.length >= HEAD_BYTES && isCount(stamp),
    'a controller entry needs a complete header and a valid timestamp',
  );
  putU53(entry, 1, stamp);
}

export interface ControllerEntryHead {
  readonly format: number;
  readonly stamp: number;
  readonly body: Uint8Array;
}

/** Throws `DecodeError` if the entry is too short. Does not validate the format. */
export function readControllerEntryHead(entry: Uint8Array): ControllerEntryHead {
  const from = new Reader(entry);
  return { format: from.u8(), stamp: from.u53(), body: from.raw(from.remaining) };
}

/** Key of a row under the group's prefix. */
export function rowKey(prefix: Uint8Array, row: Row, rest: Uint8Array): Uint8Array {
  const key = new Uint8Array(prefix.length + 1 + rest.length);
  key.set(prefix);
  key[prefix.length] = row;
  key.set(rest, prefix.length + 1);
  return key;
}

/** Key of a numbered row. Big-endian, so that rows sort numerically. */
export function numberedKey(prefix: Uint8Array, row: Row, number: number): Uint8Array {
  const rest = new Uint8Array(8);
  putU53Big(rest, 0, number);
  return rowKey(prefix, row, rest);
}

/** The number at the end of a key made by {@link numberedKey}. */
export function keyNumber(key: Uint8Array): number {
  return u64BigAt(key, key.length - 8);
}
