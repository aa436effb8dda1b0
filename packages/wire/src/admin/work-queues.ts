import { formatCount, plural, utf8Encode } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { bytes, count, flag, listOf, optionalOf, record, resultOf } from '../control-fields.ts';
import {
  bool,
  bytes16,
  extensibleMessage,
  list,
  optional,
  struct,
  u16,
  u53,
  type ValueOf,
} from '../layout.ts';
import { limits } from '../limits.ts';

/** The figures of work queues, which stores read from the keys of their records (docs/internals/coordination.md). */

/** The numbers of jobs in one work queue. */
export type QueueFigures = {
  readonly due: number;
  readonly delayed: number;
  readonly running: number;
  readonly failed: number;
  /** Counting stops here, so a count of this size is a lower bound. */
  readonly countMax: number;
  /** How long the oldest due job has been due, in ms; 0 if there is none. */
  readonly oldestDueMs: number;
};

export type ListedQueue = QueueFigures & {
  /** The namespace followed by `queue/{NAME}/`. Undefined if the caller may read no key of the queue. */
  readonly prefix: Uint8Array | undefined;
};

export type QueueList = {
  /** The queues with the oldest due jobs come first. */
  readonly queues: readonly ListedQueue[];
  /** The shards without current counts. Their queues are missing or out of date. */
  readonly unreadShards: number;
  /** The shards with too many keys to examine them all. A queue without recent writes may be missing. */
  readonly partlySearchedShards: number;
  /** There are more queues than a list holds. */
  readonly isTruncated: boolean;
};

/** A longer list would exceed the element limit of control values. */
export const LISTED_QUEUES_MAX = 500;

/** The queues that a replica remembers, and therefore counts. */
export const GROUP_QUEUES_MAX = 1_000;

/** What the console shows. The namespace and the name are hexadecimal, and absent if they are hidden. */
export interface QueueTable {
  readonly rows: readonly (QueueFigures & {
    readonly namespace?: string;
    readonly name?: string;
    /** Lists the failed jobs, if there are any. */
    readonly command?: string | undefined;
  })[];
  readonly notes: readonly string[];
}

/** One store's answer to the survey of queues. It has no reading while the store counts. */
export const queueReport = extensibleMessage(
  struct({
    reading: optional(
      struct({
        queues: list(
          struct({
            prefix: bytes16(limits.keyBytes),
            due: u53,
            delayed: u53,
            running: u53,
            failed: u53,
            countMax: u53,
            oldestDueMs: u53,
          }),
          LISTED_QUEUES_MAX,
        ),
        shards: list(u16, limits.shardCountMax),
        partlySearchedShards: u16,
        isTruncated: bool,
      }),
    ),
  }),
);
export type QueueReport = ValueOf<typeof queueReport>;

export const readQueueList: (value: ControlValue) => QueueList = resultOf<QueueList>({
  queues: listOf(
    LISTED_QUEUES_MAX,
    record<ListedQueue>({
      prefix: optionalOf(bytes),
      due: count,
      delayed: count,
      running: count,
      failed: count,
      countMax: count,
      oldestDueMs: count,
    }),
  ),
  unreadShards: count,
  partlySearchedShards: count,
  isTruncated: flag,
});

/** What precedes the name in the keys of a queue. */
export const QUEUE_MARKER: Uint8Array = utf8Encode('queue/{');
const NAME_BYTES_MAX = 128;
const OPEN = 0x7b;
const CLOSE = 0x7d;
const SLASH = 0x2f;

/** Returns the length of the key's prefix through `queue/{NAME}/`, or 0 if the key belongs to no queue. */
export function queuePrefixLength(key: Uint8Array): number {
  for (let open = key.indexOf(OPEN); open >= 0; open = key.indexOf(OPEN, open + 1)) {
    if (!endsMarker(key, open)) continue;
    const close = key.indexOf(CLOSE, open);
    const isName = close > open + 1 && close - open - 1 <= NAME_BYTES_MAX;
    if (isName && key[close + 1] === SLASH && key.lastIndexOf(OPEN, close) === open) return close + 2;
  }
  return 0;
}

function endsMarker(key: Uint8Array, open: number): boolean {
  const start = open + 1 - QUEUE_MARKER.length;
  for (let at = 0; at < QUEUE_MARKER.length; at++) if (key[start + at] !== QUEUE_MARKER[at]) return false;
  return true;
}

export function splitQueuePrefix(prefix: Uint8Array): {
  readonly namespace: Uint8Array;
  readonly name: Uint8Array;
} {
  const nameAt = prefix.lastIndexOf(OPEN) + 1;
  return { namespace: prefix.subarray(0, nameAt - QUEUE_MARKER.length), name: prefix.subarray(nameAt, -2) };
}

export function oldestFirst(left: QueueFigures, right: QueueFigures): number {
  return right.oldestDueMs - left.oldestDueMs || right.failed - left.failed;
}

/** Says what a list lacks, in one sentence per cause. */
export function queueListNotes({
  queues,
  unreadShards,
  partlySearchedShards,
  isTruncated,
}: QueueList): string[] {
  const notes: string[] = [];
  if (unreadShards > 0)
    notes.push(
      `The queues of ${plural(unreadShards, 'shard')} are missing or out of date, because a leader is unavailable or is still counting, or because of a restore or a standby.`,
    );
  if (partlySearchedShards > 0)
    notes.push(
      `Only a part of the keys in ${plural(partlySearchedShards, 'shard')} was searched, so a queue in a nested namespace may be missing until its next write, or until further requests have searched the rest.`,
    );
  if (isTruncated)
    notes.push(
      `Further queues are missing, because a list has at most ${LISTED_QUEUES_MAX}, and a group counts at most ${formatCount(GROUP_QUEUES_MAX)} queues. Beyond the limit of a group, the alert FlotillaTooManyQueues fires.`,
    );
  if (queues.some(({ prefix }) => prefix === undefined))
    notes.push('A name is hidden unless you may read a key of its queue.');
  return notes;
}
