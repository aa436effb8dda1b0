import type { StateStore } from '@flotilla/ports';
import { limits, type TimeShare } from '@flotilla/wire';
import type { BackupTable } from '../backup/backup-table.ts';
import type { JournalTable } from '../backup/journal-table.ts';
import { timeEntry } from '../entries.ts';
import type { LockTable } from '../locks/lock-table.ts';
import { countExpired, findNextDue, removeExpired } from '../records/expiry.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { SessionTable } from '../sessions/session-table.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import type { WatchTable } from '../watch/watch-table.ts';
import type { GroupRecord } from './group-record.ts';

export interface TimeEntriesOptions {
  readonly store: StateStore;
  readonly group: GroupRecord;
  readonly shards: ShardTable;
  readonly records: RecordTable;
  readonly sessions: SessionTable;
  readonly watches: WatchTable;
  readonly locks: LockTable;
  readonly backups: BackupTable;
  readonly journals: JournalTable;
}

/** Plans and applies time entries, which remove what has expired: records, session rows, feeds, events, waiters, marks and journal chunks. */
export class TimeEntries {
  readonly #options: TimeEntriesOptions;
  /** First shard of the next time entry. Rotates so that busy shards cannot starve the others. */
  #nextShard = 0;

  constructor(options: TimeEntriesOptions) {
    this.#options = options;
  }

  apply(index: number, shares: readonly TimeShare[]): void {
    const { store, group, shards, records, sessions, watches, locks, backups, journals } = this.#options;
    sessions.flush();
    let left = limits.removedBytes;
    let watchItemsLeft: number = limits.timeEntryItems;
    let waitersLeft: number = limits.timeEntryItems;
    let chunksLeft: number = limits.timeEntryItems;
    for (const share of shares) {
      const shard = shards.get(share.shard);
      if (shard === undefined || !mayExpire(shard)) continue;
      const now = group.timeOf(shard);
      backups.expire(shard, now, index);
      if (!shard.isClosed)
        left -= removeExpired(store, records, sessions, shard, now, group.format, share.items, left);
      watchItemsLeft -= watches.expire(shard, now, watchItemsLeft);
      waitersLeft -= locks.expire(shard, now, waitersLeft);
      chunksLeft -= journals.trim(shard, chunksLeft);
      if (left <= 0) return;
    }
  }

  dueAt(): number | undefined {
    let dueAt = Number.POSITIVE_INFINITY;
    for (const shard of this.#options.shards.known) {
      if (!mayExpire(shard)) continue;
      // Expiry uses the shard's own time if that is ahead of the group's.
      const next = Math.min(shard.isClosed ? Number.POSITIVE_INFINITY : shard.nextDue, upkeepDueAt(shard));
      const due = next <= shard.timeFloor ? 0 : next;
      if (due < dueAt) dueAt = due;
    }
    return dueAt === Number.POSITIVE_INFINITY ? undefined : dueAt;
  }

  next(stamp: number): Uint8Array | undefined {
    const { group, shards, sessions } = this.#options;
    sessions.flush();
    const shares: TimeShare[] = [];
    let left: number = limits.timeEntryItems;
    const { known } = shards;
    const first = known.findIndex((shard) => shard.number >= this.#nextShard);
    for (let offset = 0; offset < known.length && left > 0; offset++) {
      const shard = known[(Math.max(first, 0) + offset) % known.length] as Shard;
      const now = Math.max(stamp, group.timeOf(shard));
      if (!mayExpire(shard)) continue;
      const items = this.#countDue(shard, now, left);
      if (items > 0) shares.push({ shard: shard.number, items });
      left -= items;
    }
    if (shares[0] === undefined) return undefined;
    // Only the first shard is guaranteed progress: large records may exhaust the entry's byte budget.
    this.#nextShard = shares[0].shard + 1;
    return timeEntry(shares, stamp);
  }

  /** Feeds, events, waiters, marks and chunks do not use the item limit of a time entry, so together they count as one item. */
  #countDue(shard: Shard, now: number, itemsMax: number): number {
    const { store, group } = this.#options;
    const upkeep = upkeepDueAt(shard) <= now ? 1 : 0;
    if (shard.isClosed || shard.nextDue > now) return upkeep;
    const items = countExpired(store, shard, now, group.format, itemsMax);
    // `nextDue` was stale: the record has since been deleted or lost its expiry.
    if (items === 0) findNextDue(store, shard, shard.nextDue);
    return Math.max(items, upkeep);
  }
}

/**
 * Whether the items of a shard may expire. A restore needs the records that it has loaded, expired or not, to match
 * the backup's digest. A demoted shard keeps its records too, but still needs its upkeep.
 */
function mayExpire({ state, restoring }: Shard): boolean {
  return state === ShardState.serving && restoring === undefined;
}

/** When a feed, an event, a waiter, a chunk of the journal or the mark of the shard expires next. */
function upkeepDueAt({ feeds, queues, mark, journal }: Shard): number {
  if (journal !== undefined && journal.obsoleteChunks > 0) return 0;
  return Math.min(
    feeds?.dueAt ?? Number.POSITIVE_INFINITY,
    queues?.dueAt ?? Number.POSITIVE_INFINITY,
    mark?.fields.expiresAt ?? Number.POSITIVE_INFINITY,
  );
}
