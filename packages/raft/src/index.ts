export type {
  ConfChange,
  ConfChangeKind,
  ConfChangeSingle,
  ConfChangeTransition,
} from './confchange/conf-change.ts';
export { decodeConfChange, encodeConfChange } from './confchange/conf-change.ts';
export { changeMembership, isVoter, membersOf } from './confchange/membership.ts';
export type { AppendGate, RaftConfig, ReadOnlyMode } from './config.ts';
export { RaftStateError } from './config.ts';
export type { ProgressView, Role } from './describe.ts';
export { describeConfState, describeProgress } from './describe.ts';
export type { RaftStorage } from './log/storage.ts';
export { entriesBytes } from './log/storage.ts';
export type { RaftLogger, RaftLogLevel } from './logger.ts';
export { CAMPAIGN_TRANSFER, messageKindName } from './messages.ts';
export { RaftNode } from './node.ts';
export type { Ready } from './ready/ready.ts';
export type { Proposal } from './replication/proposals.ts';
export type { StepResult } from './step-result.ts';
export type { ProgressState } from './tracker/progress.ts';
