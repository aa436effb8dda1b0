export type { Outcome, PlacementPolicy, PlacementScope, Retry } from '@flotilla/base';
export { FlotillaError } from '@flotilla/base';
export type {
  BusyTag,
  ChangeResult,
  ClusterConfig,
  ClusterHealth,
  ClusterPolicy,
  ColdCheck,
  ConfigSummary,
  ContendedKey,
  CopyLimit,
  DiskParts,
  DiskUse,
  FaultTolerance,
  GroupStatus,
  HotShard,
  Identity,
  KeySample,
  LoadHistory,
  LoadSample,
  MembersResult,
  MovePlan,
  MoveProgress,
  MoveState,
  MoveStatus,
  OperationCounts,
  PlacedPrefix,
  PlacedPrefixes,
  PlannedReplica,
  PlannedShard,
  PrefixPlacement,
  ReplicaStatus,
  ReplicaTransitions,
  ShardInfo,
  SlowCopy,
  StandbyStatus,
  StatusProblem,
  StoreStatus,
  StoreUpgradeStatus,
  Suspicion,
  TagLoad,
  TierStatus,
  UnsplitShard,
  UpgradeStatus,
  UserLoad,
} from '@flotilla/wire';
export { type WatchPolicy, watchPolicyOf } from '@flotilla/wire';
export type { ListedQueue, QueueFigures, QueueList } from '@flotilla/wire/internal/work-queues';
export {
  Admin,
  type ClusterStatus,
  type ConfigPage,
  type KeyPlace,
  type MoveName,
} from './admin/admin.ts';
export type {
  AuthAdmin,
  AuthInfo,
  RateLimits,
  RoleGrants,
  RoleInfo,
  UserGrants,
  UserInfo,
  UserRevocations,
} from './admin/auth/auth-admin.ts';
export { BackupError, type BackupErrorReason } from './admin/backup/backup-error.ts';
export {
  type BackupInfo,
  readBackupBase,
  readBackupInfo,
  readBackupPosition,
  readBackupRevisions,
} from './admin/backup/backup-info.ts';
export { BACKUP_INCREMENTS_MAX, needsOldKey } from './admin/backup/chain.ts';
export type { BackupOptions } from './admin/backup/create-backup.ts';
export type { BackupProgress } from './admin/backup/each-shard.ts';
export { encryptedBackupStore } from './admin/backup/encryption.ts';
export { backupStartTime, isBackupId, isLongBefore } from './admin/backup/names.ts';
export { type OpenBackupOptions, openBackup } from './admin/backup/open-backup.ts';
export { listRestorePoints, type RestorePoint } from './admin/backup/points/catalog.ts';
export { countChanges } from './admin/backup/points/count-changes.ts';
export type { FollowEvent, FollowOptions, SuccessionEvent } from './admin/backup/points/follow-options.ts';
export { type OpenPointOptions, openRestorePoint } from './admin/backup/points/open-point.ts';
export { ChangeSorter } from './admin/backup/points/sort-changes.ts';
export { Spool, type TemporaryFile } from './admin/backup/points/spool.ts';
export type { ArchiveStore, BackupStore, RestoreSource } from './admin/backup/ports.ts';
export { readBackupPrefix, type SavedRecord } from './admin/backup/read-prefix.ts';
export type {
  RestoreClusterOptions,
  RestoreProgress,
  RestoreResult,
} from './admin/backup/restore-cluster.ts';
export type { CompactOptions, CompactProgress, CompactResult } from './admin/compact.ts';
export { type EvidenceReport, type Proof, verifyProof } from './admin/evidence.ts';
export type { DoubleShardsOptions, MovesOptions, PlanOptions, RestoreOptions } from './admin/options.ts';
export type { DrainOptions } from './admin/scale/drain.ts';
export type { ScaleOptions } from './admin/scale/run.ts';
export type { ScalePlan, ScaleStep, ScaleTarget } from './admin/scale/steps.ts';
export type { SplitOptions, SplitProgress, SplitResult, SpreadOptions } from './admin/splits/run-splits.ts';
export type { VerifyOptions, VerifyProgress, VerifyReport, VerifyReportProblem } from './admin/verify.ts';
export type { CloseOptions } from './calls/close.ts';
export type { DeleteRangeOptions } from './calls/delete-range.ts';
export type { Entries, PutManyOptions } from './calls/many-keys.ts';
export type { CountRange, Expiry, ScanRange } from './calls/ranges.ts';
export type { Scan } from './calls/scan.ts';
export type { Collection } from './collections/collection.ts';
export type { CollectionSnapshot } from './collections/snapshot.ts';
export type { CollectionTx } from './collections/transaction.ts';
export type {
  CollectionOptions,
  CollectionProgress,
  CollectionScanOptions,
  CollectionShape,
  CollectionWatchOptions,
  CollectionWorkOptions,
  Conditions,
  FieldOf,
  FieldsOfIndex,
  IndexFields,
  IndexName,
  KeyOf,
  ListOptions,
  Page,
  PartitionOf,
  ValueRange,
  Where,
} from './collections/types.ts';
export type { CollectionEvent, PartitionWatch } from './collections/watch.ts';
export { type ConnectOptions, connect, connectOver, parseEndpoints, type TlsOptions } from './connect.ts';
export type { ClientEvent } from './core/client-event.ts';
export type { ClientPorts } from './core/index.ts';
export { LOG_TIME_SKEW_MS } from './core/index.ts';
export { Db, type DeletedRange } from './db.ts';
export {
  AbortedError,
  ClosedError,
  ClusterClosedError,
  ClusterMismatchError,
  ConflictError,
  CursorExpiredError,
  DeadlineError,
  DuplicateError,
  type Expectation,
  IndexNotReadyError,
  InvalidArgumentError,
  InvalidValueError,
  LeaseLostError,
  MirrorFullError,
  NotANumberError,
  NotJsonError,
  OutOfRangeError,
  OverflowError,
  OverloadedError,
  PermissionDeniedError,
  ProtocolError,
  RefusedError,
  RequestCancelledError,
  RequestIdReusedError,
  SessionExpiredError,
  SnapshotLostError,
  UnavailableError,
  UnsupportedError,
  type ValueIssue,
  ValueTooLargeError,
} from './errors.ts';
export type { JsonChange, JsonMirror, JsonMirrorOptions } from './json/mirror.ts';
export type { SchemaResult, StandardSchema } from './json/schema.ts';
export type { JsonSnapshot, JsonSnapshotRange } from './json/snapshot.ts';
export type { JsonTx } from './json/transaction.ts';
export type {
  JsonIncrementOptions,
  JsonIncrementResult,
  JsonOptions,
  JsonRecord,
  JsonScanRange,
  JsonUpdateOptions,
  JsonWriteOptions,
  JsonWriteResult,
} from './json/types.ts';
export type { JsonView } from './json/view.ts';
export type { JsonEvent, JsonWatch, JsonWatchOptions } from './json/watch.ts';
export type { Election, Leader } from './leases/election.ts';
export type { KeyLeaseOptions } from './leases/key-lease.ts';
export type { Lease, LeaseOptions } from './leases/lease.ts';
export type { Registration, RegistrationEvents } from './leases/registration.ts';
export type { IncrementBounds, UpdateOptions } from './options/update.ts';
export type { ExpireOptions, WriteOptions } from './options/write.ts';
export type {
  CallOptions,
  IncrementResult,
  ReadName,
  ReadOptions,
  WriteResult,
} from './promise-operations.ts';
export { JobError, type JobErrorOptions } from './queue/job-error.ts';
export type { Queue } from './queue/queue.ts';
export { occurrenceOf } from './queue/schedules/occurrence.ts';
export type { JobSchedule, Occurrence, ScheduleOptions } from './queue/schedules/types.ts';
export type {
  FailedAttempt,
  Job,
  JobInfo,
  JobOptions,
  JobState,
  ListJobsOptions,
  QueueOptions,
  QueueSummary,
  QueueTx,
  QueueWorker,
  RemoveJobOptions,
  WorkOptions,
} from './queue/types.ts';
export type { Snapshot, SnapshotOptions, SnapshotRange } from './snapshots/snapshot.ts';
export { EVENT_CHANNEL, OPERATION_CHANNEL, type OperationMessage } from './telemetry.ts';
export type {
  AtomicRequest,
  Check,
  CommitOptions,
  CommitResult,
  IncrementedValue,
  OpenTx,
  SettleOptions,
  TransactionResult,
  Tx,
  TxPutOptions,
  TxRange,
  Write,
} from './transactions/types.ts';
export { type Bytes, type ColdRecord, type KeyInfo, KeyRecord, type RangeOptions } from './values.ts';
export type { Mirror, MirrorChange, MirrorOptions } from './watch/mirror.ts';
export type { Watch, WatchEvent, WatchOptions } from './watch/watch.ts';
