/** Deliberate durability violations. The checkers must detect each of them. */
export type DiskSabotage = 'disk-lies' | 'disk-blank';

/**
 * Client bugs that the checkers must detect: resending a write of unknown outcome as a new one, and stale
 * reads.
 */
export type WorkerSabotage = 'blind-retry' | 'stale-reads';
