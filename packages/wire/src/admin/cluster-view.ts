import type { StoreId } from '@flotilla/base';
import type { MoveProgress } from './results.ts';
import type { StatusPage } from './status.ts';
import type { TierStatus } from './tiering.ts';

/** The console feed. A store sends the page one binary JSON message per second. */

/** A human-readable cluster event. */
export interface ClusterEvent {
  readonly atMs: number;
  readonly kind: 'health' | 'election' | 'move' | 'config';
  readonly what: string;
}

/** A store's counters since its process started. */
export interface StoreCounters {
  /** When they were read, on the store's monotonic clock. */
  readonly atMs: number;
  readonly reads: number;
  readonly writes: number;
  /** Rejected write batches, by reason. */
  readonly notLeader: number;
  readonly overloaded: number;
  readonly expired: number;
  readonly cpuMs: number;
  /** The current resident set size. */
  readonly memoryBytes: number;
}

/** The cluster's traffic over a few seconds. Rates are per second; null means not measured. */
export interface Traffic {
  /** Null unless every running store was measured. */
  readonly reads: number | null;
  readonly writes: number | null;
  /** Reads and writes together. Set if only some stores were measured. */
  readonly operations: number | null;
  /** The highest p99 latency of any store. */
  readonly readMs: number | null;
  readonly writeMs: number | null;
  /** Rejected write batches on the stores that were measured, by reason. */
  readonly notLeader: number | null;
  readonly overloaded: number | null;
  readonly expired: number | null;
  /** 100 percent is one core. `operations` is the store's part of `reads` and `writes`. */
  readonly cpu: readonly {
    readonly storeId: StoreId;
    readonly percent: number;
    readonly operations?: number;
  }[];
  /** The resident memory of the stores that report it. */
  readonly memoryBytes?: number;
}

/** The combined progress of the shard moves that are under way. */
export interface OverallProgress {
  /** Moved so far, of `totalShards`. */
  readonly shards: number;
  readonly totalShards: number;
  /** Copied so far, of about `totalBytes`. */
  readonly bytes: number;
  readonly totalBytes: number;
  readonly percent: number;
  readonly isPaused: boolean;
  /** Undefined without recent progress. */
  readonly etaMs: number | undefined;
}

/** Load during the few seconds up to `atMs`. */
export interface LoadColumn {
  readonly atMs: number;
  /** Operations per second for equally sized ranges of shards, in order of their keys and then of their numbers. */
  readonly bands: readonly number[];
  readonly traffic?: Traffic;
  /** The column comes from the histories of the stores, and some had none for this time. */
  readonly isPartial?: boolean;
}

/** One sample of the cluster's state. Per-shard arrays are indexed by shard. */
export interface ClusterOverview {
  readonly status: Omit<StatusPage, 'next'>;
  /** gid that serves the shard; 0 for none. */
  readonly owners: readonly number[];
  /** Recent reads and writes per second. */
  readonly operations: readonly number[];
  readonly bytes: readonly number[];
  /** Null where the shard's group has no leader. */
  readonly keys: readonly (number | null)[];
  /** The shards that `move` has pinned, in ascending order. */
  readonly pinned: readonly number[];
  /** In the range layout, the shards that can hold keys, in key order. The bounds are hexadecimal. */
  readonly ranges?:
    | readonly {
        readonly shard: number;
        readonly from: string;
        readonly to: string | undefined;
        readonly modulus: number;
        readonly residue: number;
      }[]
    | undefined;
  /** The counters of the stores that responded. */
  readonly counters: readonly (StoreCounters & { readonly storeId: StoreId })[];
  /** Open and recently finished moves. */
  readonly moves: readonly MoveProgress[];
  /** The backup that completed last, and the time of its data. */
  readonly lastBackup?: { readonly id: string; readonly timeMs: number } | undefined;
  /** Absent until tiering is initialized. */
  readonly tiering?: TierStatus | undefined;
}

/** The changes of groups and stores that the config has ordered. */
export interface MembershipChanges {
  /** The groups that are receiving their first shards. */
  readonly joining: readonly number[];
  readonly leaving: readonly number[];
  /** `from` is empty for an addition, and `to` for a removal. */
  readonly replicas: readonly {
    readonly gid: number;
    readonly from: StoreId;
    readonly to: StoreId;
    readonly isCancelling: boolean;
  }[];
  readonly draining: readonly StoreId[];
}

export interface ClusterView extends ClusterOverview {
  readonly atMs: number;
  /** The store that produced this view. */
  readonly storeId: StoreId;
  /** Events since the previous message. The first message carries the retained history. */
  readonly events: readonly ClusterEvent[];
  readonly loads: readonly LoadColumn[];
  readonly changes: MembershipChanges;
  /** Absent while no shard is moving. */
  readonly progress?: OverallProgress | undefined;
}
