/** The records that say which cluster is the primary (docs/internals/standby.md#succession-records). Each is about one cluster, and never changes. */

/** A restore point or a backup. */
export interface PointRef {
  readonly id: string;
  /** In ms since 1970, by the clock of its cluster. */
  readonly time: number;
}

/** The cluster was closed, and a restore point has all its writes. */
export interface Demotion {
  readonly kind: 'demotion';
  /** A note of version 0.6.0 has no ID. */
  readonly point: { readonly id?: string; readonly time: number };
  /** The checksum of the journal positions and digests of that point. */
  readonly positionsSha256: string;
}

/** The cluster may serve again. */
interface Undo {
  readonly kind: 'undo';
}

/** Another cluster serves in its place. */
export interface Takeover {
  readonly kind: 'takeover';
  readonly successorId: string;
  /** The data with which the successor started. After a recovery it is absent, or has an empty ID. A note of version 0.6.0 has none. */
  readonly point?: PointRef | undefined;
  /** False for a promotion without `--take-over`, which must never close a cluster. */
  readonly isExplicit: boolean;
}

export type Statement = Demotion | Undo | Takeover;

/** What is known of a record without reading it. */
export interface RecordName {
  /** The name of its file. */
  readonly name: string;
  readonly tag: string;
  readonly kind: Statement['kind'];
  /** A time at which the cluster was the primary. A note of version 0.6.0 can lack it, and then counts as 0. */
  readonly time: number | undefined;
}

export type SuccessionRecord = RecordName &
  Statement & {
    /** The tags of all records of the period that its writer had seen. */
    readonly predecessors: readonly string[];
  };

interface UnreadableRecord extends RecordName {
  readonly problem: string;
}

export type Entry = SuccessionRecord | UnreadableRecord;

/** One period of a cluster as the primary. A cluster that becomes a standby and is promoted again has several. */
export interface Period {
  /** The time of the restore point with which it started, or 0. */
  readonly since: number;
  /** The start of the next period. */
  readonly until?: number | undefined;
}
