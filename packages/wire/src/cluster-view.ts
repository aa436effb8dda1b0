import type { StoreId } from '@flotilla/base';
import type { MoveProgress } from './admin.ts';
import type { StatusPage } from './status.ts';

/** The console feed. A store sends the page one binary JSON message per second. */

/** A human-readable cluster event. */
export interface ClusterEvent {
  readonly atMs: number;
  readonly kind: 'health' | 'election' | 'move' | 'config';
  readonly what: string;
}

/** Shard load during the few seconds up to `atMs`. */
export interface LoadColumn {
  readonly atMs: number;
  /** Operations per second for equally sized ranges of shards, in shard order. */
  readonly bands: readonly number[];
}

/** One sample of the cluster's state. Per-shard arrays are indexed by shard. */
export interface ClusterOverview {
  readonly status: Omit<StatusPage, 'next'>;
  /** gid that serves the shard; 0 for none. */
  readonly owners: readonly number[];
  /** Recent reads and writes per second. */
  readonly operations: readonly number[];
  readonly bytes: readonly number[];
  /** Open and recently finished moves. */
  readonly moves: readonly MoveProgress[];
}

export interface ClusterView extends ClusterOverview {
  readonly atMs: number;
  /** The store that produced this view. */
  readonly storeId: StoreId;
  /** Events since the previous message. The first message carries the retained history. */
  readonly events: readonly ClusterEvent[];
  readonly loads: readonly LoadColumn[];
}
