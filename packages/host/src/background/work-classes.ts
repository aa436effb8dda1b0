export type WorkClass =
  'snapshot' | 'verify' | 'move' | 'export' | 'backup' | 'merge' | 'cache' | 'tier' | 'scrub';

interface WorkClassRules {
  /** Classes that wait at the same time get steps in proportion to their weights. */
  readonly weight: number;
  /** The fraction of the time that the class may use however many client requests wait. */
  readonly shareMin: number;
}

/** The kinds of background work. Those that restore redundancy come first. */
export const workClasses: Readonly<Record<WorkClass, WorkClassRules>> = {
  snapshot: { weight: 32, shareMin: 0.4 },
  /** A scrub that `verify` or a rebuild waits for. */
  verify: { weight: 32, shareMin: 0.4 },
  /** Copying a shard into a group that this store leads, for a move or a split. */
  move: { weight: 4, shareMin: 0.25 },
  /** Reading a shard for a move, or to find its median. */
  export: { weight: 4, shareMin: 0.25 },
  backup: { weight: 4, shareMin: 0.25 },
  /** Only the merges that no writer waits for. */
  merge: { weight: 4, shareMin: 0.4 },
  /** Filling the range cache, which relieves the clients that it competes with. */
  cache: { weight: 4, shareMin: 0.25 },
  /** Offloads, recalls by rule and collections. */
  tier: { weight: 2, shareMin: 0.05 },
  scrub: { weight: 1, shareMin: 0.05 },
};

/** Like `shareMin`, for all classes together. */
export const TOTAL_SHARE_MIN = 0.4;
