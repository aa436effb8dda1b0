import { adminSpecs } from './admin/methods.ts';
import type { VerifyParams } from './admin/verify.ts';
import { type Fields, readFields } from './control-fields.ts';
import { decodeMoveStepResult, encodeMoveStepResult, type MoveStepResult } from './moves/move-messages.ts';

// Former names, kept for compatibility.

export {
  /** @deprecated Use `newGroupRecord`. */
  newGroupRecord as foundedGroup,
  /** @deprecated Use `StoreInfo`. */
  type StoreInfo as StoreFacts,
} from './config/config.ts';
export {
  /** @deprecated Use `emptyCommand`. */
  emptyCommand as blankCommand,
} from './data/commands.ts';
export {
  /** @deprecated Use `LockWaitRequest`. */
  type LockWaitRequest as TurnRequest,
  /** @deprecated Use `readLockWaitRequest`. */
  readLockWaitRequest as readTurnRequest,
  /** @deprecated Use `writeLockWaitRequest`. */
  writeLockWaitRequest as writeTurnRequest,
} from './data/locks.ts';
export {
  /** @deprecated Use `emptyRead`. */
  emptyRead as blankRead,
} from './data/reads.ts';
export {
  /** @deprecated Use `writeBatchStatus`. */
  writeBatchStatus as writeBare,
} from './data/requests.ts';
export {
  /** @deprecated Use `writeRedirect`. */
  writeRedirect as writeElsewhere,
} from './data/results.ts';
export {
  /** @deprecated Use `isAllowedOnFullDisk`. */
  isAllowedOnFullDisk as sparesRoom,
} from './entries/entry-parts.ts';
export {
  /** @deprecated Use `PERIOD_ID_BYTES`. */
  PERIOD_ID_BYTES as RUN_BYTES,
} from './evidence/statements.ts';
export {
  /** @deprecated Use `FrozenState`. */
  type FrozenState as FrozenFacts,
  /** @deprecated Use `readFrozenState`. */
  readFrozenState as readFacts,
  /** @deprecated Use `writeFrozenState`. */
  writeFrozenState as writeFacts,
} from './moves/move-entries.ts';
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
} from './moves/move-messages.ts';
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
} from './replication/raft-frames.ts';
export {
  /** @deprecated Use `SnapshotAckStatus`. */
  SnapshotAckStatus as SnapshotVerdict,
} from './replication/snapshot-frames.ts';
export {
  /** @deprecated Use `KeyQueueAnswer`. */
  KeyQueueAnswer as TurnAnswer,
  /** @deprecated Use `KeyQueueMode`. */
  KeyQueueMode as TurnMode,
  /** @deprecated Use `KeyQueueRequest`. */
  type KeyQueueRequest as KeyTurnRequest,
  /** @deprecated Use `readKeyQueueRequest`. */
  readKeyQueueRequest as readKeyTurnRequest,
  /** @deprecated Use `writeKeyQueueAnswer`. */
  writeKeyQueueAnswer as writeTurnAnswer,
  /** @deprecated Use `writeKeyQueueRequest`. */
  writeKeyQueueRequest as writeKeyTurnRequest,
} from './transactions/key-queues.ts';

/** @deprecated Use `parseAdminRequest`. */
export function readVerifyParams(params: Fields): VerifyParams {
  return readFields(adminSpecs.verify.params, params, 'params.');
}

type WithFate<Result> = { [Key in keyof Result as Key extends 'status' ? 'fate' : Key]: Result[Key] };

/** @deprecated Use `MoveStepResult`, in which `fate` is called `status`. */
export type MoveStepReply = WithFate<MoveStepResult>;

/** @deprecated Use `encodeMoveStepResult`. */
export function encodeMoveStepReply(id: number, { fate, ...fields }: MoveStepReply): Uint8Array {
  return encodeMoveStepResult(id, { ...fields, status: fate } as MoveStepResult);
}

/** @deprecated Use `decodeMoveStepResult`. */
export function decodeMoveStepReply(body: Uint8Array): {
  readonly id: number;
  readonly reply: MoveStepReply;
} {
  const { id, reply } = decodeMoveStepResult(body);
  const { status, ...fields } = reply;
  return { id, reply: { fate: status, ...fields } as MoveStepReply };
}
