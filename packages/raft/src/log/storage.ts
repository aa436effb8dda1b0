import type { ConfState, Entry, HardState, SnapshotMeta } from '@flotilla/base';

/**
 * A synchronous view of the durable log. With asynchronous storage writes it may lag the requested writes. It
 * must not expose non-durable data, except entries whose write is in progress and would be repeated at the
 * same index.
 *
 * An empty log has `lastIndex() = firstIndex() - 1`. The term of `firstIndex() - 1` is known (0 for index 0).
 */
export interface RaftStorage {
  initialState(): { readonly hardState: HardState | undefined; readonly confState: ConfState };
  /** The first index that is not compacted. */
  firstIndex(): number;
  lastIndex(): number;
  /** Returns undefined if the entry is compacted or does not exist. */
  term(index: number): number | undefined;
  /** Returns entries in [lo, hi) up to `bytesMax`, measured by {@link entryBytes}, but at least one. */
  entries(lo: number, hi: number, bytesMax: number): readonly Entry[];
  /**
   * Returns the latest snapshot, or undefined if none is available yet. It is sent only to members of its
   * configuration, so adding a member requires a newer snapshot.
   */
  snapshot(): SnapshotMeta | undefined;
}

/** Per-entry overhead in size limits, except those that count only payload bytes. */
const ENTRY_HEAD_BYTES = 16;

export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_HEAD_BYTES;
}

export function entriesBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.data.length + ENTRY_HEAD_BYTES;
  return bytes;
}

/** Bytes of the data alone. Empty entries are free, so that a new leader's first one is never refused. */
export function payloadBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.data.length;
  return bytes;
}

/** How many of the entries from `begin` on fit into `bytesMax`; one always does. */
export function countWithin(entries: readonly Entry[], begin: number, end: number, bytesMax: number): number {
  let bytes = 0;
  for (let at = begin; at < end; at++) {
    bytes += (entries[at] as Entry).data.length + ENTRY_HEAD_BYTES;
    if (bytes > bytesMax && at > begin) return at - begin;
  }
  return end - begin;
}
