/** Follows any advice to empty a data directory (docs/internals/placement.md). */
export const KEEP_PROCESSES_ADVICE: string =
  'Leave any subdirectory "processes" in place: it holds other stores';

/**
 * The last step of any advice about a data directory that cannot be used. It discards the store's replicas, so a
 * message must offer something else first.
 */
export const REBUILD_ADVICE: string =
  'As a last resort, confirm with flotilla status that every group has a quorum on the other stores, and only then ' +
  'move the directory away and start the store with an empty data directory. Its replicas are then rebuilt. ' +
  `${KEEP_PROCESSES_ADVICE}. Without such a quorum, keep all directories and follow docs/operations/failures.md#lost-quorum`;
