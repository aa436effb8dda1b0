import type { Writer } from '@flotilla/base';
import {
  beginEvents,
  endEvents,
  eventWeight,
  type Poll,
  type PollPosition,
  Status,
  writeEvent,
  writeStatus,
} from '@flotilla/wire';
import type { Shard } from '../shards/shard.ts';
import type { ShardLookup } from '../shards/shard-lookup.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import type { Feed } from './feed.ts';

/** Weight of the events that one poll may examine, including those of other feeds: a few milliseconds of work. */
const EXAMINED_BYTES_MAX = 2_097_152;
/** Skipping more revisions than this is worth a seek. */
const SKIP_REVISIONS = 16;

/** The totals of one response. */
interface Progress {
  bytesLeft: number;
  examinedBytes: number;
  events: number;
}

export interface WatchUsage {
  readonly feeds: number;
  readonly historyBytes: number;
}

/** Answers polls from the applied state of a group. */
export class PollReader {
  readonly #lookup: ShardLookup;
  readonly #shards: ShardTable;

  constructor(lookup: ShardLookup, shards: ShardTable) {
    this.#lookup = lookup;
    this.#shards = shards;
  }

  get usage(): WatchUsage {
    const usage = { feeds: 0, historyBytes: 0 };
    for (const { feeds } of this.#shards.known) {
      usage.feeds += feeds?.count ?? 0;
      usage.historyBytes += feeds?.history.bytes ?? 0;
    }
    return usage;
  }

  /** Whether all positions are valid and have no events to read. Uses only memory. */
  isIdle({ filter, positions }: Poll): boolean {
    return positions.every((position) => {
      const shard = this.#lookup.find(position.shard, position.depth, position.epoch, undefined);
      const feed = shard?.feeds?.get(filter);
      if (shard === undefined || feed === undefined || !isCovered(shard, feed, position)) return false;
      return feed.nextAfter(position.revision) === undefined;
    });
  }

  /** Writes one result per position, and takes no further event after `bytesMax`. Returns the number of events. */
  read({ filter, positions }: Poll, bytesMax: number, out: Writer): number {
    const progress = { bytesLeft: bytesMax, examinedBytes: 0, events: 0 };
    for (const position of positions) {
      const shard = this.#lookup.find(position.shard, position.depth, position.epoch, out);
      if (shard === undefined) continue;
      const feed = shard.feeds?.get(filter);
      if (feed === undefined || !isCovered(shard, feed, position)) writeStatus(out, Status.cursorExpired);
      else writeEvents(shard, feed, position, progress, out);
    }
    return progress.events;
  }
}

/** A position beyond the shard's revision comes from a history that this cluster does not have. */
function isCovered(shard: Shard, feed: Feed, { revision }: PollPosition): boolean {
  return feed.floor <= revision && revision <= shard.revision;
}

function writeEvents(
  shard: Shard,
  feed: Feed,
  position: PollPosition,
  progress: Progress,
  out: Writer,
): void {
  const at = beginEvents(out);
  const isFull = (): boolean => progress.bytesLeft <= 0 || progress.examinedBytes >= EXAMINED_BYTES_MAX;
  let count = 0;
  let next = feed.nextAfter(position.revision);
  while (next !== undefined && !isFull()) {
    const from = next;
    next = undefined;
    shard.feeds?.history.scan(from, (event) => {
      progress.examinedBytes += eventWeight(event);
      if (feed.matches(event.key)) {
        writeEvent(out, event);
        progress.bytesLeft -= eventWeight(event);
        count++;
      }
      next = feed.nextAfter(event.revision);
      // A new scan skips a long run of events of other feeds.
      return next !== undefined && next - event.revision <= SKIP_REVISIONS && !isFull();
    });
  }
  progress.events += count;
  endEvents(out, at, count, next === undefined ? shard.revision : next - 1, next !== undefined);
}
