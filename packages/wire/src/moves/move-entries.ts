import { bool, bytes16, bytes32, code, struct, u16, u32, u53, type ValueOf, variants } from '../layout.ts';
import { limits } from '../limits.ts';

/**
 * Move steps as entries of a data group (body kind `EntryBody.move`, one step per entry), and their results.
 * Apply validates each step against the replicated state, regardless of how late it arrives. A step that does
 * not match the state has no effect.
 */

export const MoveStep = {
  /** The first assignment of an unowned shard. */
  activateEmpty: 1,

  // In the source
  beginExport: 2,
  trimExport: 3,
  freeze: 4,
  cancel: 5,
  forget: 6,

  // In the target
  beginImport: 7,
  importChunk: 8,
  importDelta: 9,
  activate: 10,
  abort: 11,
} as const;
export type MoveStep = (typeof MoveStep)[keyof typeof MoveStep];

/** A 64-bit sum as two unsigned halves. */
export const digest = struct({ hi: u32, lo: u32 });
export type Digest = ValueOf<typeof digest>;

const digests = struct({ records: digest, rows: digest });
export type ShardDigests = ValueOf<typeof digests>;
export const writeDigests = digests.write;

/** Every step and request names its move and its shard. */
export const moveName = { moveId: u53, shard: u16 };
/** A page or delta exactly as the source encoded it; see `move-messages.ts`. */
export const sealed = bytes32(limits.importBytes);

const step = code(MoveStep, (step) => `move step ${step} is not known here`);
export const moveEntry = variants('step', step, {
  [MoveStep.activateEmpty]: { ...moveName, epoch: u32 },
  [MoveStep.beginExport]: {
    ...moveName,
    /** The epoch that the move leads to: one above the source's own. */
    epoch: u32,
  },
  [MoveStep.trimExport]: {
    ...moveName,
    /** The revision up to which the change index may be trimmed. */
    to: u53,
  },
  [MoveStep.freeze]: {
    ...moveName,
    epoch: u32,
    /** The source revision that the target has reached. */
    pos: u53,
    /** gid of the target, for redirects. */
    target: u32,
  },
  [MoveStep.cancel]: moveName,
  [MoveStep.forget]: moveName,
  [MoveStep.beginImport]: {
    ...moveName,
    epoch: u32,
    sourceGid: u32,
    sourceIncarnation: u53,
    /** Every page must show the source at this revision or later. */
    base: u53,
  },
  [MoveStep.importChunk]: { ...moveName, page: sealed },
  [MoveStep.importDelta]: { ...moveName, delta: sealed },
  /** Carries the final revision of the frozen source, its digests and its time. */
  [MoveStep.activate]: { ...moveName, revision: u53, digests, time: u53 },
  [MoveStep.abort]: moveName,
});
export type MoveEntry = ValueOf<typeof moveEntry>;
export const writeMoveEntry = moveEntry.write;
export const readMoveEntry = moveEntry.read;

type EntryOf<Step extends keyof typeof MoveStep> = Extract<MoveEntry, { step: (typeof MoveStep)[Step] }>;
export type ActivateEmpty = EntryOf<'activateEmpty'>;
export type BeginExport = EntryOf<'beginExport'>;
export type TrimExport = EntryOf<'trimExport'>;
export type Freeze = EntryOf<'freeze'>;
export type Cancel = EntryOf<'cancel'>;
export type Forget = EntryOf<'forget'>;
export type BeginImport = EntryOf<'beginImport'>;
export type ImportChunk = EntryOf<'importChunk'>;
export type ImportDelta = EntryOf<'importDelta'>;
export type Activate = EntryOf<'activate'>;
export type Abort = EntryOf<'abort'>;

export const MoveAnswer = {
  active: 1,
  stale: 2,
  /** The export is open; its change index starts after revision `r0`. */
  opened: 3,
  frozen: 4,
  closed: 5,
  refused: 6,
  notYet: 7,
  trimmed: 8,
  cancelled: 9,
  tooLate: 10,
  done: 11,
  /** Reports the progress of the import. */
  staged: 12,
  digest: 13,
  gap: 14,
  aborted: 15,
  /** A backup has marked the shard, so it cannot freeze yet. Since format 2. */
  busy: 16,
} as const;
export type MoveAnswer = (typeof MoveAnswer)[keyof typeof MoveAnswer];

/** Final state of a frozen source. */
export const frozenState = struct({ revision: u53, time: u53, digests });
export type FrozenState = ValueOf<typeof frozenState>;

export const CURSOR_BYTES_MAX: number = 1 + limits.systemNameBytes;

const answer = code(MoveAnswer, (answer) => `move answer ${answer} is not known here`);
const importProgress = { cursor: bytes16(CURSOR_BYTES_MAX), isComplete: bool, pos: u53 };

/** The result of a step, returned instead of command results. */
export const moveOutcome = variants('answer', answer, {
  [MoveAnswer.active]: {},
  [MoveAnswer.stale]: {},
  [MoveAnswer.opened]: { r0: u53 },
  [MoveAnswer.frozen]: {
    r0: u53,
    facts: frozenState,
    /** The changes after the requested `pos`, for an `importDelta`; empty if they do not fit in one. */
    delta: sealed,
  },
  [MoveAnswer.closed]: {},
  [MoveAnswer.refused]: {},
  [MoveAnswer.notYet]: { openBytes: u53, r0: u53 },
  [MoveAnswer.trimmed]: { r0: u53 },
  [MoveAnswer.cancelled]: {},
  [MoveAnswer.tooLate]: {},
  [MoveAnswer.done]: {},
  [MoveAnswer.staged]: importProgress,
  [MoveAnswer.digest]: {},
  [MoveAnswer.gap]: importProgress,
  [MoveAnswer.aborted]: {},
  [MoveAnswer.busy]: {},
});
export type MoveOutcome = ValueOf<typeof moveOutcome>;
export const writeMoveOutcome = moveOutcome.write;
export const readMoveOutcome = moveOutcome.read;
