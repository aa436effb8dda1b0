export * from './admin/cluster-view.ts';
export * from './admin/compaction.ts';
export * from './admin/contention.ts';
export * from './admin/disk-use.ts';
export * from './admin/envelope.ts';
export * from './admin/evidence.ts';
export * from './admin/key-browser.ts';
export type { KeySample } from './admin/key-sample.ts';
export * from './admin/load-history.ts';
export {
  type AdminMethod,
  type AdminParams,
  type AdminRequest,
  type AdminResults,
  adminMethods,
  adminSpecs,
  type JoinGroup,
  REQUEST_ID_LENGTH_MAX,
} from './admin/methods.ts';
export * from './admin/parse.ts';
export type { PlacedPrefix, PlacedPrefixes } from './admin/placed-prefixes.ts';
export {
  type ChangeResult,
  CONFIG_SUMMARIES_MAX,
  type ConfigSummary,
  type MembersResult,
  MOVES_PER_PAGE,
  type MovePlan,
  type MoveProgress,
  type MoveState,
  type MovesPage,
  moveStates,
  PLAN_MOVES_MAX,
  type PlannedReplica,
  type PlannedShard,
} from './admin/results.ts';
export type { ShardInfo } from './admin/shard-list.ts';
export type { StandbyStatus } from './admin/standby-status.ts';
export * from './admin/status.ts';
export * from './admin/tag-load.ts';
export * from './admin/tiering.ts';
export * from './admin/traffic-history.ts';
export * from './admin/transitions.ts';
export type { UnsplitShard } from './admin/unsplit-shards.ts';
export * from './admin/upgrade-status.ts';
export * from './admin/user-load.ts';
export * from './admin/verify.ts';
export * from './auth/messages.ts';
export * from './auth/policy.ts';
export * from './backup/backup-items.ts';
export * from './backup/backup-messages.ts';
export * from './backup/journal.ts';
export * from './backup/journal-messages.ts';
export * from './backup/restore.ts';
export * from './config/cluster-id.ts';
export * from './config/config.ts';
export * from './config/config-delta.ts';
export {
  type CompactionRecord,
  type ConfigExtensions,
  type DoublingRecord,
  extendedBy,
  type PolicyExtensions,
  policyExtensionNames,
  type ReplicaTarget,
} from './config/config-extensions.ts';
export { configForClient, readConfigNumber } from './config/config-header.ts';
export {
  type PlacementChange,
  placementLimits,
  readPlacementChange,
  readRegion,
  samePlacements,
} from './config/placement-policies.ts';
export { isInLeaderRegion, preferredLeaders } from './config/preferred-leaders.ts';
export type { PrefixPlacement } from './config/prefix-placements.ts';
export * from './config/region-name.ts';
export {
  type ReplicaPlace,
  readReplicas,
  sameReplicas,
  writeReplicas,
} from './config/replica-place.ts';
export * from './connection/frames.ts';
export {
  type AddressEntry,
  type ClientWelcome,
  type Hello,
  type Refusal,
  Role,
  readAddressBook,
  readClientWelcome,
  readHello,
  readRefusal,
  writeAddressBook,
  writeClientWelcome,
  writeHello,
  writeRefusal,
} from './connection/handshake.ts';
export {
  LINEAGE_CONFLICT,
  type Lineage,
  type LineagePeer,
  type LineagePosition,
  lineageLimits,
  lineageRemedy,
  readLineage,
  readLineagePosition,
  writeLineage,
  writeLineagePosition,
} from './connection/lineage.ts';
export * from './connection/ping.ts';
export * from './connection/relay.ts';
export * as controlFields from './control-fields.ts';
export * from './data/commands.ts';
export * from './data/decimal.ts';
export * from './data/lock-key.ts';
export * from './data/locks.ts';
export * from './data/placement.ts';
export * from './data/reads.ts';
export * from './data/requests.ts';
export * from './data/results.ts';
export { DEFAULT_SHARD_COUNT, shardCountFor } from './data/shard-count.ts';
export { foundingShardCount, initialShardCount, shardOf } from './data/shard-map.ts';
export * from './data/urgency.ts';
export * from './data/wait-reasons.ts';
export * from './data/watch.ts';
export * from './data/watch-policy.ts';
export * from './entries/entry.ts';
export * from './entries/entry-parts.ts';
export * from './entries/eviction-entries.ts';
export * from './entries/split-entries.ts';
export * from './entries/time-entries.ts';
export * from './evidence/proofs.ts';
export * from './evidence/statements.ts';
export * from './limits.ts';
export * from './moves/digest-sum.ts';
export {
  type Abort,
  type Activate,
  type ActivateEmpty,
  type BeginExport,
  type BeginImport,
  type Cancel,
  CURSOR_BYTES_MAX,
  type Digest,
  type Forget,
  type Freeze,
  type FrozenState,
  type ImportChunk,
  type ImportDelta,
  MoveAnswer,
  type MoveEntry,
  type MoveOutcome,
  MoveStep,
  readMoveEntry,
  readMoveOutcome,
  type ShardDigests,
  type TrimExport,
  writeDigests,
  writeMoveEntry,
  writeMoveOutcome,
} from './moves/move-entries.ts';
export * from './moves/move-messages.ts';
export * from './replication/raft-frames.ts';
export * from './replication/snapshot-frames.ts';
export * from './replication/snapshot-summaries.ts';
export { supports } from './serving-gates.ts';
export * from './tiering/claim.ts';
export * from './tiering/tier-entries.ts';
export * from './tiering/tiering.ts';
export * from './transactions/key-queues.ts';
export * from './transactions/recovery-messages.ts';
export * from './transactions/transactions.ts';
export * from './transactions/updates.ts';
export {
  entryFormats,
  features,
  isSupportedFormat,
  libraryProtocol,
  protocol,
  SERVED_FORMAT,
} from './versions.ts';
