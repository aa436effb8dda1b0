import { EMPTY_BYTES } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { sessionOpenedAt } from '@flotilla/wire';
import type { JournalTable } from '../backup/journal-table.ts';
import type { Purge } from '../moves/purge.ts';
import { kindPrefixEnd } from '../records/keys.ts';
import type { SessionTable } from '../sessions/session-table.ts';
import type { Shard } from '../shards/shard.ts';
import { SystemItemType } from '../system/system-format.ts';
import type { SystemItems } from '../system/system-items.ts';

/** Empties a shard for a resync. The work does not depend on its size, because it drops a whole generation (docs/internals/standby.md#resync). */

export interface EmptyingTarget {
  readonly store: StateStore;
  readonly items: SystemItems;
  readonly sessions: SessionTable;
  readonly journals: JournalTable;
  readonly purge: Purge;
  /** The log index of the entry that is being applied. */
  readonly entryIndex: () => number;
  /** Rebuilds the shard's in-memory state from its items. */
  readonly activated: (shard: Shard) => void;
}

/** The extent of the shard, and the header that keeps archivers and standbys from continuing the former journal. */
const KEPT_ITEMS = [SystemItemType.splits, SystemItemType.journal];

/** Returns when the newest session with a row was opened, or 0. That can be ahead of the log time. */
export function newestSessionTime({ store, sessions }: EmptyingTarget, { rowHead }: Shard): number {
  sessions.flush();
  let openedAt = 0;
  const visit = (key: Uint8Array): boolean => {
    openedAt = sessionOpenedAt(key.subarray(rowHead.length));
    return false;
  };
  store.scan(rowHead, kindPrefixEnd(rowHead), visit, { reverse: true });
  return openedAt;
}

/** It also drops the markers that close the shard, so the caller must write new ones. */
export function emptyShard(target: EmptyingTarget, shard: Shard): void {
  const { items, sessions, journals, purge, activated } = target;
  const index = target.entryIndex();
  sessions.flush();
  journals.discard(shard);
  const kept = KEPT_ITEMS.flatMap((type) => {
    const payload = items.get(shard, type, EMPTY_BYTES);
    return payload === undefined ? [] : { type, payload: new Uint8Array(payload) };
  });
  shard.feeds?.markAllChanged();
  shard.queues?.wakeAll();
  purge.dropAfter(shard, index, () => shard.replaceCopy(index));
  for (const { type, payload } of kept) {
    shard.advanceRevision();
    items.put(shard, type, EMPTY_BYTES, payload);
  }
  activated(shard);
}
