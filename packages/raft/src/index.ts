export type {
  ConfChange,
  ConfChangeKind,
  ConfChangeSingle,
  ConfChangeTransition,
} from './confchange/conf-change.ts';
export { decodeConfChange, encodeConfChange, LEAVE_JOINT } from './confchange/conf-change.ts';
export { changeMembership, isMember, isVoter, membersOf, votersOf } from './confchange/membership.ts';
export type { AppendGate, RaftConfig, ReadOnlyMode } from './config.ts';
export { RaftStateError } from './config.ts';
export type { ReadState } from './core.ts';
export type { ProgressView, Role } from './describe.ts';
export { describeConfState, describeProgress } from './describe.ts';
export type { RaftStorage } from './log/storage.ts';
export { entriesBytes, entryBytes } from './log/storage.ts';
export type { RaftLogger, RaftLogLevel } from './logger.ts';
export { CAMPAIGN_TRANSFER, isTransferCampaign, messageKindName } from './messages.ts';
export { RaftNode } from './node.ts';
export type { Ready, SoftState } from './ready/ready.ts';
export type { Proposal, ProposalRefusal } from './replication/proposals.ts';
export type { Status } from './status.ts';
export type { StepResult } from './step-result.ts';
export type { ProgressState } from './tracker/progress.ts';
export { jointIndex, jointVote } from './tracker/quorum.ts';
