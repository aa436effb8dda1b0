/** Present once tiering is initialized. Counters are since the store started. */
export interface TierStats {
  /** Keys and local values in the groups that this store leads. The sum over all stores is that of one replica of each. */
  readonly localBytes: number;
  /** The values of those groups that are in the object store. */
  readonly coldBytes: number;
  /** In the destination, as of the last collection. All stores report the same figure. */
  readonly unreferencedBytes: number;
  /** Unreferenced objects that are still kept. Only the controller's leader reports it, after its first collection. */
  readonly retainedBytes?: number;
  /** The objects that records refer to and that the destination lacks. Reported with `retainedBytes`. */
  readonly missingObjects?: number;
  /** 1 on the controller's leader while deletions wait for an operator, and otherwise 0. */
  readonly deletionSuspended?: number;
  readonly offloadedBytes: number;
  readonly recalledBytes: number;
  readonly deletedObjects: number;
  readonly collections?: number;
  /** Cold values that clients have asked for, including those found in the cache. */
  readonly coldReads: number;
  readonly cacheHits: number;
  /** To the object store, including those that failed. */
  readonly requests: number;
  /** Requests that were denied or found the object store unavailable. */
  readonly failedRequests: number;
  /** Values that a leader still refers to, and found missing or corrupt. */
  readonly corruptReads: number;
  /** The duration of the last pass that this store completed; 0 if there was none. */
  readonly lastPassMs: number;
}

export class TierCounters {
  offloadedBytes = 0;
  recalledBytes = 0;
  deletedObjects = 0;
  collections = 0;
  coldReads = 0;
  cacheHits = 0;
  corruptReads = 0;
  lastPassMs = 0;
}
