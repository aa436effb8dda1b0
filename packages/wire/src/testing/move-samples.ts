import { EMPTY_BYTES, utf8Encode } from '@flotilla/base';
import {
  CURSOR_BYTES_MAX,
  type FrozenState,
  MoveAnswer,
  type MoveEntry,
  type MoveOutcome,
  MoveStep,
} from '../moves/move-entries.ts';
import {
  type CopyRequestBody,
  CopyRequestKind,
  type MoveReply,
  MoveReplyStatus,
  type MoveStepResult,
  MoveStepStatus,
} from '../moves/move-messages.ts';

/** One sample of each move message, with maximum numbers and lengths. */

const top = Number.MAX_SAFE_INTEGER;
const of = { moveId: top, shard: 0xffff };
const epoch = 0xffff_ffff;
const chunk = utf8Encode('a sealed piece');

export const facts: FrozenState = {
  revision: top,
  time: top,
  digests: { records: { hi: 0xffff_ffff, lo: 1 }, rows: { hi: 2, lo: 0xffff_fffe } },
};

export const longestCursor: Uint8Array = new Uint8Array(CURSOR_BYTES_MAX).fill(0xff);

export const steps: readonly MoveEntry[] = [
  { step: MoveStep.activateEmpty, ...of, epoch },
  { step: MoveStep.beginExport, ...of, epoch },
  { step: MoveStep.trimExport, ...of, to: top },
  { step: MoveStep.freeze, ...of, epoch, pos: top, target: 0xffff_fffe },
  { step: MoveStep.cancel, ...of },
  { step: MoveStep.forget, ...of },
  {
    step: MoveStep.beginImport,
    ...of,
    epoch,
    sourceGid: 0xffff_fffe,
    sourceIncarnation: top,
    base: top,
  },
  { step: MoveStep.importChunk, ...of, page: chunk },
  { step: MoveStep.importDelta, ...of, delta: EMPTY_BYTES },
  { step: MoveStep.activate, ...of, revision: top, digests: facts.digests, time: top },
  { step: MoveStep.abort, ...of },
];

export const outcomes: readonly MoveOutcome[] = [
  { answer: MoveAnswer.active },
  { answer: MoveAnswer.stale },
  { answer: MoveAnswer.opened, r0: top },
  { answer: MoveAnswer.frozen, r0: 0, facts, delta: chunk },
  { answer: MoveAnswer.closed },
  { answer: MoveAnswer.refused },
  { answer: MoveAnswer.notYet, openBytes: top, r0: 3 },
  { answer: MoveAnswer.trimmed, r0: 0 },
  { answer: MoveAnswer.cancelled },
  { answer: MoveAnswer.tooLate },
  { answer: MoveAnswer.done },
  { answer: MoveAnswer.staged, cursor: EMPTY_BYTES, isComplete: false, pos: 0 },
  { answer: MoveAnswer.digest },
  { answer: MoveAnswer.gap, cursor: longestCursor, isComplete: true, pos: top },
  { answer: MoveAnswer.aborted },
  { answer: MoveAnswer.busy },
];

export const requests: readonly CopyRequestBody[] = [
  { kind: CopyRequestKind.page, ...of, cursor: longestCursor, minView: top, bytesMax: 0xffff_ffff },
  { kind: CopyRequestKind.page, ...of, cursor: new Uint8Array(0), minView: 1, bytesMax: 1, isNext: true },
  { kind: CopyRequestKind.changes, ...of, from: top, bytesMax: 0xffff_ffff },
  { kind: CopyRequestKind.throttle, ...of, bytesPerSecond: top },
];

export const replies: readonly MoveReply[] = [
  { verdict: MoveReplyStatus.page, openBytes: top, totalBytes: top, page: chunk },
  { verdict: MoveReplyStatus.changes, openBytes: 0, frozen: undefined, delta: chunk },
  { verdict: MoveReplyStatus.changes, openBytes: top, frozen: facts, delta: EMPTY_BYTES },
  { verdict: MoveReplyStatus.noted },
  { verdict: MoveReplyStatus.notSource },
  { verdict: MoveReplyStatus.behind, revision: top },
  { verdict: MoveReplyStatus.gone, r0: top },
  { verdict: MoveReplyStatus.busy, retryAfterMs: 0xffff },
  { verdict: MoveReplyStatus.noReplica },
];

export const stepReplies: readonly MoveStepResult[] = [
  ...outcomes.map((outcome) => ({ status: MoveStepStatus.answered, outcome })),
  { status: MoveStepStatus.notLeader, leader: '' },
  { status: MoveStepStatus.notLeader, leader: 's'.repeat(64) },
  { status: MoveStepStatus.overloaded, retryAfterMs: 0xffff },
  { status: MoveStepStatus.unknown },
];
