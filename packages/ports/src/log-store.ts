import type { ConfState, Entry, GroupName, HardState, RaftId } from '@flotilla/base';

/**
 * The durable Raft logs of all groups on a store. One commit per turn carries the writes of many groups.
 * Commits become durable atomically and in call order.
 */

/** Replica metadata, available without reading the state store. */
export interface ReplicaRecord {
  readonly group: GroupName;
  readonly raftId: RaftId;
  /** Selects the replica's key range in the state store. Increases with each snapshot installation. */
  readonly generation: number;
  /** The log begins after this position; the state in `generation` covers everything up to it. */
  readonly start: { readonly index: number; readonly term: number; readonly confState: ConfState };
  /** A removed replica stays as a tombstone: its raft id must never run here again. */
  readonly removed: boolean;
}

export interface LogWrite {
  readonly group: GroupName;
  /** Creates the replica, installs a snapshot, or marks the replica as removed. Discards the existing log. */
  readonly replica?: ReplicaRecord;
  readonly hardState?: HardState;
  /** Consecutive entries. They replace the log from `entries[0].index` on. */
  readonly entries?: readonly Entry[];
  /** Entries up to and including this index are dropped; becomes `start.index`. */
  readonly compactTo?: number;
}

export interface LogReadFault {
  readonly group: GroupName;
  readonly why: string;
}

export interface LogStore {
  /** All replicas found at open, tombstones included. */
  replicas(): readonly ReplicaRecord[];
  /**
   * Groups with a corrupt record, hard state or log. Reads of them throw `CorruptionError`, and the only
   * write allowed replaces the whole replica. A group with an unreadable record is not listed by `replicas`.
   */
  damaged(): readonly GroupName[];
  /** Entries that keep failing with an I/O error. The log frees no space until they are readable or no longer needed. */
  readFault?(): LogReadFault | undefined;
  /** Returns the hard state of a replica, if it has one. */
  hardState(group: GroupName): HardState | undefined;
  /**
   * Returns the first and last index of a log. First index present is `start.index + 1`; an empty log has `last =
   * first - 1`. Includes pending commits.
   */
  span(group: GroupName): { readonly first: number; readonly last: number };
  /** Term of a present entry or of `start`; undefined outside. Throws `CorruptionError`. */
  term(group: GroupName, index: number): number | undefined;
  /**
   * Returns a non-empty prefix of [lo, hi), ending at `bytesMax` or sooner. The range must be present. Throws
   * `CorruptionError` on a checksum mismatch.
   */
  entries(group: GroupName, lo: number, hi: number, bytesMax: number): readonly Entry[];
  /**
   * Applies all writes in one atomic transaction. Calls `done` when they are durable, or with a failure,
   * after which the process must stop (rule L5). Reads see the writes immediately.
   */
  commit(writes: readonly LogWrite[], done: (failure: Error | undefined) => void): void;
  /** The size of the group's log, including overhead; used for compaction decisions. */
  bytes(group: GroupName): number;
}

/** The part of the port that needs no write access. */
export type LogReader = Omit<LogStore, 'commit' | 'bytes'>;
