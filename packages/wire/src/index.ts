export * from './admin/envelope.ts';
export * from './admin/methods.ts';
export * from './admin/parse-request.ts';
export * from './admin/parse-result.ts';
export * from './auth/messages.ts';
export * from './auth/policy.ts';
export * from './backup-items.ts';
export * from './backup-messages.ts';
export * from './cluster-id.ts';
export * from './cluster-view.ts';
export * from './commands.ts';
export * from './compaction.ts';
export * from './config.ts';
export * from './config-delta.ts';
export {
  type CompactionRecord,
  type ConfigExtensions,
  type DoublingRecord,
  extendedBy,
  type PolicyExtensions,
  policyExtensionNames,
  type ReplicaTarget,
} from './config-extensions.ts';
export * from './digest-sum.ts';
export * from './entry.ts';
export * from './entry-parts.ts';
export * from './frames.ts';
export * from './handshake.ts';
export type { KeySample } from './key-sample.ts';
export * from './limits.ts';
export * from './lineage.ts';
export * from './load-history.ts';
export * from './move-entries.ts';
export * from './move-messages.ts';
export * from './placement.ts';
export * from './raft-frames.ts';
export * from './reads.ts';
export {
  type ReplicaPlace,
  readReplicas,
  sameReplica,
  sameReplicas,
  writeReplicas,
} from './replica-place.ts';
export * from './requests.ts';
export * from './results.ts';
export * from './snapshot-frames.ts';
export * from './snapshot-summaries.ts';
export * from './split-entries.ts';
export * from './status.ts';
export * from './time-entries.ts';
export * from './transitions.ts';
export { configForProtocol } from './upgrade/config-header.ts';
export * from './upgrade/upgrade-status.ts';
export * from './verify.ts';
export * from './watch.ts';

// Former names, kept for compatibility.

export {
  /** @deprecated Use `emptyCommand`. */
  emptyCommand as blankCommand,
} from './commands.ts';
export {
  /** @deprecated Use `newGroupRecord`. */
  newGroupRecord as foundedGroup,
  /** @deprecated Use `StoreInfo`. */
  type StoreInfo as StoreFacts,
} from './config.ts';
export {
  /** @deprecated Use `isAllowedOnFullDisk`. */
  isAllowedOnFullDisk as sparesRoom,
} from './entry-parts.ts';
export {
  /** @deprecated Use `FrozenState`. */
  type FrozenState as FrozenFacts,
  /** @deprecated Use `readFrozenState`. */
  readFrozenState as readFacts,
  /** @deprecated Use `writeFrozenState`. */
  writeFrozenState as writeFacts,
} from './move-entries.ts';
export {
  /** @deprecated Use `CopyRequest`. */
  type CopyRequest as MoveAsk,
  /** @deprecated Use `CopyRequestBody`. */
  type CopyRequestBody as MoveQuestion,
  /** @deprecated Use `CopyRequestKind`. */
  CopyRequestKind as AskKind,
  /** @deprecated Use `decodeCopyRequest`. */
  decodeCopyRequest as decodeMoveAsk,
  /** @deprecated Use `decodeMoveStepRequest`. */
  decodeMoveStepRequest as decodeMoveStepAsk,
  /** @deprecated Use `encodeCopyRequest`. */
  encodeCopyRequest as encodeMoveAsk,
  /** @deprecated Use `encodeMoveStepRequest`. */
  encodeMoveStepRequest as encodeMoveStepAsk,
  /** @deprecated Use `MoveReplyStatus`. */
  MoveReplyStatus as Verdict,
  /** @deprecated Use `MoveStepRequest`. */
  type MoveStepRequest as MoveStepAsk,
  /** @deprecated Use `MoveStepStatus`. */
  MoveStepStatus as StepFate,
  /** @deprecated Use `writeDeletedItem`. */
  writeDeletedItem as writeGoneItem,
} from './move-messages.ts';
export {
  /** @deprecated Use `GroupHeartbeat`. */
  type GroupHeartbeat as Beat,
  /** @deprecated Use `HeartbeatAck`. */
  type HeartbeatAck as BeatAck,
  /** @deprecated Use `HeartbeatFrame`. */
  type HeartbeatFrame as Beats,
  /** @deprecated Use `readHeartbeatAcks`. */
  readHeartbeatAcks as readBeatAcks,
  /** @deprecated Use `readHeartbeats`. */
  readHeartbeats as readBeats,
  /** @deprecated Use `writeHeartbeatAcks`. */
  writeHeartbeatAcks as writeBeatAcks,
  /** @deprecated Use `writeHeartbeats`. */
  writeHeartbeats as writeBeats,
} from './raft-frames.ts';
export {
  /** @deprecated Use `emptyRead`. */
  emptyRead as blankRead,
} from './reads.ts';
export * from './recovery-messages.ts';
export {
  type PlacementChange,
  placementLimits,
  readPlacementChange,
  readRegion,
  samePlacements,
} from './regions/placement-policies.ts';
export * from './regions/region-name.ts';
export * from './relay.ts';
export {
  /** @deprecated Use `writeBatchStatus`. */
  writeBatchStatus as writeBare,
} from './requests.ts';
export * from './restore.ts';
export {
  /** @deprecated Use `writeRedirect`. */
  writeRedirect as writeElsewhere,
} from './results.ts';
export * from './transactions.ts';
