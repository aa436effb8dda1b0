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

/** How long to avoid a store whose replica cannot serve the request yet. */
const BEHIND_MS = 20;
/** How long to avoid a store that did not respond or has no replica. */
const SILENT_MS = 1_000;
/** How often a suspended or rate-limited move checks whether its source is frozen. */
const LOOK_MS = 1_000;

export interface CopierParts {
  readonly world: MoveWorld;
  readonly calls: MoveCalls;
  /** The rate limit shared by all moves into this store. */
  readonly pace: CopyPace;
  readonly facts: MoveFacts;
  /** Proposes a chunk to the target. May call `done` synchronously. */
  readonly propose: (piece: Piece, done: (reply: MoveStepReply) => void) => void;
  /** Schedules the run's next step asynchronously. */
  readonly wake: () => void;
}

/**
 * Copies pages and changes from the source into the target's log. One request is in flight at a time. Each
 * starts where the previous response ended, while earlier chunks are still being committed and applied.
 */
export class Copier {
  /** Detects whether writes outpace the copy. */
  readonly rounds: Rounds = new Rounds();
  /** The source's last reported backlog: bytes of changes not yet fetched. */
  openBytes: number | undefined;
  /** The backlog is too large to defer, so changes are fetched before the next page. */
  isCatchingUp = false;
  readonly #order: MoveOrder;
  readonly #parts: CopierParts;
  readonly #line: CopyLine;
  readonly #sources: Sources;
  readonly #closing: Closing;
  /** The store that reported the backlog. */
  #toldBy: StoreId | undefined;
  /** The store that served each chunk. A delta from a freeze response has no entry. */
  readonly #readBy = new WeakMap<Piece, StoreId>();
  #isAsking = false;
  /** The pipeline failed or was reset after the request was sent, so the response does not continue it. */
  #isAnswerStale = false;
  #isStopped = false;
  #askAfterMs = 0;
  #lookAfterMs = 0;
  /** When the source last responded. */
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

  /** No chunk is queued or awaiting apply. */
  get isIdle(): boolean {
    return this.#line.isIdle;
  }

  /** Whether a small delta should precede the freeze once all pages are copied. */
  get isClosingIn(): boolean {
    return !this.#parts.facts.isPastFreeze && this.#closing.wants(this.openBytes ?? 0);
  }

  /**
   * Continues a copy that a previous driver began. It may be a restarted copy of a frozen, unavailable shard.
   * Only responses with changes report a freeze, so changes are requested once.
   */
  resume(): void {
    this.isCatchingUp = true;
    this.#isResuming = true;
  }

  /** Restarts the copy from a new base revision. */
  reset(): void {
    this.#line.reset();
    this.#isAnswerStale = true;
    this.rounds.restart();
    this.openBytes = undefined;
    this.isCatchingUp = false;
    this.#trimmable = 0;
  }

  /** Ignores any responses that are still outstanding. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Handles a freeze that the source's leader refused because of its backlog. The replica that reported a
   * smaller backlog is lagging, possibly for a long time. Avoiding it prevents an endless loop of reads and
   * refused freezes.
   */
  notYet(source: GroupRecord, openBytes: number): void {
    const { calls, world } = this.#parts;
    this.openBytes = openBytes;
    // Otherwise a burst of writes before each freeze could prolong the final catch-up forever, unthrottled.
    this.#closing.gained(0);
    const told = this.#toldBy;
    if (told === undefined || told === calls.leaderOf(source)) return;
    this.#sources.avoid(told, world.now() + SILENT_MS);
  }

  /** Proposes queued chunks while the pipeline has capacity. */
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

  /** Requests the next chunk unless the pipeline is full. */
  copy(kind: 'page' | 'changes', source: GroupRecord, applied: Place): void {
    const { facts, pace, world } = this.#parts;
    if (!this.#line.hasRoom) return;
    const place = this.#line.end(applied);
    // The last page or delta may already be in the pipeline. An empty request served by the local store would
    // then repeat in a busy loop.
    if (place === undefined || (kind === 'page' && place.isComplete)) return;
    if (kind === 'changes' && place.pos === facts.frozen?.revision) return;
    // A backlog small enough for a freeze is exempt from the rate limit.
    const isEnding = facts.isPastFreeze || (place.isComplete && this.isClosingIn);
    if (!isEnding && !pace.allows(kind, world.now())) {
      // Waiting for the rate limiter does not count as a stall.
      facts.progressed(world.now());
      if (kind === 'page') this.#wakeAfter(pace.restMs(world.now()));
      // A previous leader may have frozen the source. The rate limit must not prolong that outage.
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

  /** Uses a timer because ticks are too coarse for the delays between pages. */
  #wakeAfter(ms: number): void {
    if (ms === 0 || this.#isResting) return;
    this.#isResting = true;
    this.#parts.world.timers.set(ms, () => {
      this.#isResting = false;
      if (!this.#isStopped) this.#parts.wake();
    });
  }

  /** Periodically checks whether the source is frozen, without copying. */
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
      // Rotate through all stores: one that is partitioned or has lost its replica never reports the freeze.
      this.#sources.avoid(storeId, nowMs + source.replicas.length * LOOK_MS);
    });
  }

  /** Accepts a delta from a freeze response. Returns false if it does not match or the pipeline is busy. */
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
      facts.log.problem = `no replica of group ${source.gid} is available to copy the shard from`;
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
      // Small deltas are deliberately slow, so outpacing them must not trigger throttling.
      this.rounds.restart();
    }
    this.#told(storeId, reply.openBytes);
    // The probe after a resume is not a round: it would be a false baseline for the real catch-up.
    if (!this.#isResuming) this.rounds.told(reply.delta.length + reply.openBytes, nowMs);
    if (this.#isResuming || reply.openBytes <= world.tuning.caughtUpBytes) this.isCatchingUp = false;
    this.#isResuming = false;
    // This catch-up succeeded. The backlog is expected to grow again while pages are copied.
    if (!place.isComplete && !this.isCatchingUp) this.rounds.restart();
    if (reply.frozen !== undefined) facts.sourceFroze(reply.frozen, nowMs);
    if (reply.delta.length > 0) {
      this.#arrived(source, storeId, pieceOfDelta(reply.delta, place, this.#order, world.hasher));
      return;
    }
    this.isCatchingUp = false;
    facts.progressed(nowMs);
    // This replica lacks the remaining changes; another one may have them.
    const isBehind = facts.frozen !== undefined && place.pos < facts.frozen.revision;
    if (isBehind) this.#sources.avoid(storeId, nowMs + BEHIND_MS);
  }

  /** Avoids a store for a period that depends on its response. */
  #avoid(source: GroupRecord, storeId: StoreId, reply: MoveReply | undefined): void {
    const nowMs = this.#parts.world.now();
    const isAnswer = reply !== undefined && reply.verdict !== Verdict.noReplica;
    const isBusy = reply?.verdict === Verdict.busy;
    this.#sources.avoid(storeId, nowMs + (isBusy ? reply.retryAfterMs : isAnswer ? BEHIND_MS : SILENT_MS));
    // A follower may not have applied the export yet, but the leader has.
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
      // The target rejected an item, which can be invalid even when the chunk's checksum matches.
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

  /** Lets the source drop changes that the target has applied and will never request again. */
  #trim(source: GroupRecord, to: number): void {
    const { moveId, shard } = this.#order;
    const { calls, world } = this.#parts;
    this.#trimmable = 0;
    calls.step(source, { step: MoveStep.trimExport, moveId, shard, to }, (reply) => {
      const outcome = reply?.fate === StepFate.answered ? reply.outcome : undefined;
      // One entry trims only a few thousand changes. If some remain, trim again after the next delta.
      if (outcome?.answer === MoveAnswer.trimmed && outcome.r0 < to)
        this.#trimmable += world.tuning.trimBytes;
    });
  }
}
