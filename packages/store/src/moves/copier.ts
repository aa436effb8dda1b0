import type { StoreId } from '@flotilla/base';
import {
  AskKind,
  type GroupRecord,
  limits,
  MoveAnswer,
  type MoveQuestion,
  type MoveReply,
  MoveStep,
  type MoveStepReply,
  StepFate,
  Verdict,
} from '@flotilla/wire';
import { Closing } from './closing.ts';
import { CopyLine } from './copy-line.ts';
import type { CopyPace } from './copy-pace.ts';
import type { MoveCalls } from './move-calls.ts';
import type { MoveFacts } from './move-facts.ts';
import type { MoveOrder } from './move-order.ts';
import type { MoveWorld } from './move-world.ts';
import { type Misfit, type Piece, type Place, pieceOfDelta, pieceOfPage } from './pieces.ts';
import { Rounds } from './rounds.ts';
import { Sources } from './sources.ts';

/** How long a store is left alone that could not answer … */
const BEHIND_MS = 20;
/** … and one that did not, or holds no replica. */
const SILENT_MS = 1_000;
/** A move that is held back, or waits for its pace, looks so often whether its source is frozen. */
const LOOK_MS = 1_000;

export interface CopierParts {
  readonly world: MoveWorld;
  readonly calls: MoveCalls;
  /** What all moves into this store may copy together. */
  readonly pace: CopyPace;
  readonly facts: MoveFacts;
  /** Puts a piece into the target's log; what became of it comes back later, or at once. */
  readonly propose: (piece: Piece, done: (reply: MoveStepReply) => void) => void;
  /** Something happened: the run wants to be stepped, but not now. */
  readonly wake: () => void;
}

/**
 * Brings pages and changes from the source into the target's log: one question at a time, each from where the
 * last answer ends, while earlier answers are being committed and applied.
 */
export class Copier {
  /** Whether the writers are faster than this copy. */
  readonly rounds: Rounds = new Rounds();
  /** What is open in the source beyond what was asked for, as it said last. */
  openBytes: number | undefined;
  /** Too much is open to leave it to the end: changes come before the next page. */
  isCatchingUp = false;
  readonly #order: MoveOrder;
  readonly #parts: CopierParts;
  readonly #line: CopyLine;
  readonly #sources: Sources;
  readonly #closing: Closing;
  /** Who said what is open. */
  #toldBy: StoreId | undefined;
  /** Who read a piece, unless it came another way. */
  readonly #readBy = new WeakMap<Piece, StoreId>();
  #isAsking = false;
  /** The line broke since the question was asked: the answer does not begin where the line ends. */
  #isAnswerStale = false;
  #isStopped = false;
  #askAfterMs = 0;
  #lookAfterMs = 0;
  /** When the source answered last. */
  #answeredAtMs = Number.NEGATIVE_INFINITY;
  #trimmable = 0;
  #isResting = false;
  #isResuming = false;

  constructor(order: MoveOrder, parts: CopierParts) {
    this.#order = order;
    this.#parts = parts;
    const { storeId, links, rare, tuning } = parts.world;
    this.#closing = new Closing(tuning.closeBytes);
    this.#line = new CopyLine(() => parts.pace.piecesMax, rare);
    this.#sources = new Sources(storeId, (id) => links.isUp(id), rare);
  }

  /** Nothing is on its way into the target's log. */
  get isIdle(): boolean {
    return this.#line.isIdle;
  }

  /** Once all pages are there, a small delta should come before the freeze. */
  get isClosingIn(): boolean {
    return !this.#parts.facts.isPastFreeze && this.#closing.wants(this.openBytes ?? 0);
  }

  /**
   * Another driver began this copy. It may be a second one, of a frozen shard that nobody serves. Pages do not tell of
   * that and changes do, so they are asked for once.
   */
  resume(): void {
    this.isCatchingUp = true;
    this.#isResuming = true;
  }

  /** The copy begins again, from another base. */
  reset(): void {
    this.#line.reset();
    this.#isAnswerStale = true;
    this.rounds.restart();
    this.openBytes = undefined;
    this.isCatchingUp = false;
    this.#trimmable = 0;
  }

  /** Answers that are still to come change nothing any more. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * The source's leader does not freeze, since so much is open. A replica that said less has not heard of it, and
   * may not for a long time: to ask it again, and then for the freeze again, would go round for ever.
   */
  notYet(source: GroupRecord, openBytes: number): void {
    const { calls, world } = this.#parts;
    this.openBytes = openBytes;
    // Else writers that burst before each freeze could have it close in for ever, and never be held back.
    this.#closing.gained(0);
    const told = this.#toldBy;
    if (told === undefined || told === calls.leaderOf(source)) return;
    this.#sources.avoid(told, world.now() + SILENT_MS);
  }

  /** What arrived and had no room may have some now. */
  proposeHeld(source: GroupRecord): void {
    for (let piece = this.#line.takeHeld(); piece !== undefined; piece = this.#line.takeHeld()) {
      this.#propose(source, piece);
    }
  }

  #propose(source: GroupRecord, piece: Piece): void {
    const { pace, propose, world } = this.#parts;
    const sinceMs = world.now();
    propose(piece, (reply) => {
      const isPage = piece.step.step === MoveStep.importChunk;
      if (isPage && reply.fate === StepFate.answered) pace.applied(world.now() - sinceMs);
      this.#settled(source, this.#readBy.get(piece), piece, reply);
    });
  }

  /** Asks for the next piece, unless enough is on its way. */
  copy(kind: 'page' | 'changes', source: GroupRecord, applied: Place): void {
    const { facts, pace, world } = this.#parts;
    if (!this.#line.hasRoom) return;
    const place = this.#line.end(applied);
    // The last page, or the last changes, may be on their way already: a question about nothing, answered by
    // this very store, would be repeated without end.
    if (place === undefined || (kind === 'page' && place.isComplete)) return;
    if (kind === 'changes' && place.pos === facts.frozen?.revision) return;
    // What a freeze would take along at once does not wait for the pace either.
    const isEnding = facts.isPastFreeze || (place.isComplete && this.isClosingIn);
    if (!isEnding && !pace.allows(kind, world.now())) {
      // It waits for its turn, not for its source.
      facts.progressed(world.now());
      if (kind === 'page') this.#wakeAfter(pace.restMs(world.now()));
      // A leader before this one may have frozen the source, which nobody serves then: no pace may hold that up.
      if (world.now() - this.#answeredAtMs >= LOOK_MS) this.look(source, applied);
      return;
    }
    const question = this.#question(kind, place);
    this.#ask(source, question, (storeId, reply) => this.#answered(source, storeId, place, reply));
  }

  #question(kind: 'page' | 'changes', { cursor, pos, isComplete }: Place): MoveQuestion {
    const { pace } = this.#parts;
    const { moveId, shard } = this.#order;
    if (kind === 'page') {
      return { kind: AskKind.page, moveId, shard, cursor, minView: pos, bytesMax: pace.pageBytes };
    }
    const bytesMax = isComplete && this.isClosingIn ? this.#closing.deltaBytes : limits.importPieceBytes;
    return { kind: AskKind.changes, moveId, shard, from: pos, bytesMax };
  }

  /** Ticks are too far apart for the rests between pages. */
  #wakeAfter(ms: number): void {
    if (ms === 0 || this.#isResting) return;
    this.#isResting = true;
    this.#parts.world.timers.set(ms, () => {
      this.#isResting = false;
      if (!this.#isStopped) this.#parts.wake();
    });
  }

  /** Only looks whether the source is frozen, now and then. */
  look(source: GroupRecord, applied: Place): void {
    const nowMs = this.#parts.world.now();
    if (nowMs < this.#lookAfterMs) return;
    this.#lookAfterMs = nowMs + LOOK_MS;
    const { moveId, shard } = this.#order;
    const question = { kind: AskKind.changes, moveId, shard, from: applied.pos, bytesMax: 0 } as const;
    this.#ask(source, question, (storeId, reply) => {
      if (reply?.verdict === Verdict.changes && reply.frozen !== undefined) {
        this.#parts.facts.sourceFroze(reply.frozen, nowMs);
        return;
      }
      if (reply?.verdict !== Verdict.changes) this.#avoid(source, storeId, reply);
      // One that is cut off from its leader, or lost its replica, never tells of the freeze: all are looked at, in turn.
      this.#sources.avoid(storeId, nowMs + source.replicas.length * LOOK_MS);
    });
  }

  /** Takes changes that came another way. False if they do not fit, or others are on their way. */
  take(source: GroupRecord, delta: Uint8Array, applied: Place): boolean {
    if (!this.#line.isIdle) return false;
    const piece = pieceOfDelta(delta, applied, this.#order, this.#parts.world.hasher);
    if (typeof piece === 'string') return false;
    this.#line.hold(piece);
    this.proposeHeld(source);
    return true;
  }

  #ask(
    source: GroupRecord,
    question: MoveQuestion,
    done: (storeId: StoreId, reply: MoveReply | undefined) => void,
  ): void {
    const { calls, wake, world, facts } = this.#parts;
    const nowMs = world.now();
    if (this.#isAsking || nowMs < this.#askAfterMs) return;
    const storeId = this.#sources.pick(source.replicas, calls.leaderOf(source), nowMs);
    if (storeId === undefined) {
      facts.log.problem = `no replica of group ${source.gid} can be asked for the shard`;
      return;
    }
    this.#isAsking = true;
    this.#isAnswerStale = false;
    calls.ask(storeId, source, question, (reply) => {
      this.#isAsking = false;
      if (this.#isStopped) return;
      done(storeId, reply);
      wake();
    });
  }

  #answered(source: GroupRecord, storeId: StoreId, place: Place, reply: MoveReply | undefined): void {
    const { pace, facts, world } = this.#parts;
    this.#answeredAtMs = world.now();
    switch (reply?.verdict) {
      case Verdict.page:
        pace.take('page', reply.page.length, world.now());
        facts.log.totalBytes = reply.totalBytes;
        this.#told(storeId, reply.openBytes);
        if (reply.openBytes > world.tuning.catchUpBytes || world.rare?.take('catch-up-first') === true) {
          this.isCatchingUp = true;
        }
        this.#arrived(source, storeId, pieceOfPage(reply.page, place, this.#order, world.hasher));
        return;
      case Verdict.changes:
        this.#tookChanges(source, storeId, place, reply);
        return;
      case Verdict.gone:
        facts.opened(reply.r0, world.now());
        return;
      default:
        this.#avoid(source, storeId, reply);
    }
  }

  #told(storeId: StoreId, openBytes: number): void {
    this.openBytes = openBytes;
    this.#toldBy = storeId;
  }

  #tookChanges(
    source: GroupRecord,
    storeId: StoreId,
    place: Place,
    reply: Extract<MoveReply, { verdict: typeof Verdict.changes }>,
  ): void {
    const { pace, facts, world } = this.#parts;
    const nowMs = world.now();
    pace.take('changes', reply.delta.length, nowMs);
    if (place.isComplete && this.isClosingIn) {
      this.#closing.gained((this.openBytes ?? 0) - reply.openBytes);
      // Small deltas are slow on purpose: no writer is to be held back for outrunning them.
      this.rounds.restart();
    }
    this.#told(storeId, reply.openBytes);
    // That one answer is no round: the real catch-up would be measured against it.
    if (!this.#isResuming) this.rounds.told(reply.delta.length + reply.openBytes, nowMs);
    if (this.#isResuming || reply.openBytes <= world.tuning.caughtUpBytes) this.isCatchingUp = false;
    this.#isResuming = false;
    // Back to pages, beside which changes pile up on purpose: this race is won, and the next one is another.
    if (!place.isComplete && !this.isCatchingUp) this.rounds.restart();
    if (reply.frozen !== undefined) facts.sourceFroze(reply.frozen, nowMs);
    if (reply.delta.length > 0) {
      this.#arrived(source, storeId, pieceOfDelta(reply.delta, place, this.#order, world.hasher));
      return;
    }
    this.isCatchingUp = false;
    facts.progressed(nowMs);
    // This replica has no more, and more is to come: another one may have it.
    const isBehind = facts.frozen !== undefined && place.pos < facts.frozen.revision;
    if (isBehind) this.#sources.avoid(storeId, nowMs + BEHIND_MS);
  }

  /** Why a store is asked later, and whom to ask instead. */
  #avoid(source: GroupRecord, storeId: StoreId, reply: MoveReply | undefined): void {
    const nowMs = this.#parts.world.now();
    const isAnswer = reply !== undefined && reply.verdict !== Verdict.noReplica;
    const isBusy = reply?.verdict === Verdict.busy;
    this.#sources.avoid(storeId, nowMs + (isBusy ? reply.retryAfterMs : isAnswer ? BEHIND_MS : SILENT_MS));
    // A follower may just not have heard of the export yet. The leader has.
    const isLeader = storeId === this.#parts.calls.leaderOf(source);
    if (isLeader && reply?.verdict === Verdict.notSource) this.#parts.facts.isSourceUnsure = true;
  }

  #arrived(source: GroupRecord, storeId: StoreId, piece: Piece | Misfit): void {
    if (typeof piece !== 'string') {
      if (this.#isAnswerStale) return;
      this.#line.hold(piece);
      this.#readBy.set(piece, storeId);
      this.proposeHeld(source);
      return;
    }
    const { facts, world } = this.#parts;
    if (piece === 'damaged') facts.log.damaged(storeId);
    this.#sources.avoid(storeId, world.now() + BEHIND_MS);
  }

  #settled(source: GroupRecord, from: StoreId | undefined, piece: Piece, reply: MoveStepReply): void {
    const { facts, world } = this.#parts;
    if (reply.fate === StepFate.overloaded) this.#askAfterMs = world.now() + reply.retryAfterMs;
    const isBehindFailure = this.#line.isBroken;
    if (!this.#line.settled(piece, reply)) {
      this.#isAnswerStale = true;
      // The target found fault with an item, which a sound checksum around it does not show.
      const isRefused = reply.fate === StepFate.answered && from !== undefined;
      if (isRefused && !isBehindFailure) this.#sources.avoid(from, world.now() + SILENT_MS);
      return;
    }
    facts.log.took(piece.bytes, world.now());
    facts.progressed(world.now());
    if (piece.step.step !== MoveStep.importDelta) return;
    this.rounds.took(piece.bytes);
    this.#trimmable += piece.bytes;
    const isMuch = this.#trimmable >= world.tuning.trimBytes || world.rare?.take('trim-at-once') === true;
    if (isMuch && !facts.isPastFreeze) this.#trim(source, piece.after.pos);
  }

  /** What is applied in the target is never asked for again, so the source need not remember it. */
  #trim(source: GroupRecord, to: number): void {
    const { moveId, shard } = this.#order;
    const { calls, world } = this.#parts;
    this.#trimmable = 0;
    calls.step(source, { step: MoveStep.trimExport, moveId, shard, to }, (reply) => {
      const outcome = reply?.fate === StepFate.answered ? reply.outcome : undefined;
      // One entry drops a few thousand changes, and those may be small: the next delta brings the next one.
      if (outcome?.answer === MoveAnswer.trimmed && outcome.r0 < to)
        this.#trimmable += world.tuning.trimBytes;
    });
  }
}
