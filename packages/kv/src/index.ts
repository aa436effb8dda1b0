export { type LockGate, prepareBatch } from './commands/prepare.ts';
export type { ReadContext, ScanSteps } from './commands/shard-reads.ts';
/** @public The README shows it. */
export type { DataGroupOptions } from './data-group.ts';
export { DataGroup } from './data-group.ts';
export {
  backupEntry,
  evictionEntry,
  journalEntry,
  moveEntry,
  recoveryEntry,
  splitEntry,
  tierEntry,
  timeEntry,
  upgradeEntry,
  watchPolicyEntry,
} from './entries.ts';
export { groupMetadataRange, ShardCheck, ShardMismatchError } from './integrity/shard-check.ts';
export { waiterMemoryOf, waiterName } from './locks/shard-queues.ts';
export type { StoredCopy, StoredRecord } from './offline/offline-shards.ts';
export { assignShards, recordRange, storedCopies, storedRecords } from './offline/offline-shards.ts';
export { WrittenKeys } from './offline/written-keys.ts';
export type { Pin } from './read-snapshots/pin.ts';
export { GROUP_SHARD } from './records/keys.ts';
export { type RangeCacheOptions, RangeCachePool, type RangeCacheStats } from './scans/range-cache-pool.ts';
export type { RowSummary } from './sessions/evictions.ts';
export { ShardState } from './shards/shard.ts';
export type { ShardNames } from './shards/shard-record.ts';
export { readShardNames } from './shards/shard-record.ts';
export type {
  ShardLoad,
  ShardStatus,
  SplitStatus,
} from './shards/shard-status.ts';
export { localBytesOf } from './shards/shard-status.ts';
export type { StoredShard } from './shards/stored-shards.ts';
export { storedShards } from './shards/stored-shards.ts';
export { compressColdValue, compressionWork, decodeColdValue, storedLength } from './tiering/cold-codec.ts';
export { type ColdHole, type ColdValue, isColdValue } from './tiering/stub.ts';
export { advanceSweep, beginSweep, followSplits, isCollectable, type Sweep } from './tiering/sweep.ts';
export type { Candidate, Reference, ReferenceSlice } from './tiering/tier-reader.ts';
export { AWAITED_MS, type WantedValue } from './tiering/wanted-values.ts';
export type { TransactionCounts } from './transactions/applier.ts';
export { intentMemoryOf } from './transactions/lock-memory.ts';
export type { Decision, Intent } from './transactions/shard-transactions.ts';
export { feedMemory, feedName } from './watch/filter-pool.ts';
export type { PollOutcome } from './watch/poll-reader.ts';
export type { FullFeeds } from './watch/shard-feeds.ts';
