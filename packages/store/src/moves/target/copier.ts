import type { StoreId } from '@flotilla/base';
import {
  type CopyRequestBody,
  CopyRequestKind,
  type GroupRecord,
  limits,
  MoveAnswer,
  type MoveReply,
  MoveReplyStatus,
  MoveStep,
  type MoveStepResult,
  MoveStepStatus,
} from '@flotilla/wire';
import type { MoveContext } from '../context.ts';
import type { MoveCalls } from '../move-calls.ts';
import type { MoveOrder } from '../move-order.ts';
import { CatchUpRounds } from '../throttle/catch-up-rounds.ts';
import type { CopyRateLimiter } from '../throttle/copy-rate-limiter.ts';
import { type Chunk, type ChunkRejection, type CopyPosition, chunkOfDelta, chunkOfPage } from './chunks.ts';
import { CopyPipeline } from './copy-pipeline.ts';
import { FinalCatchUp } from './final-catch-up.ts';
import type { MoveFacts } from './move-facts.ts';
import { SourceSelector } from './source-selector.ts';

/** How long to avoid a store whose replica cannot serve the request yet. */
const BEHIND_MS = 20;
/** How long to avoid a store that did not respond or has no replica. */
const SILENT_MS = 1_000;
/** How often a suspended or rate-limited move checks whether its source is frozen. */
const FREEZE_POLL_MS = 1_000;

export interface CopierOptions {
  readonly context: MoveContext;
  readonly calls: MoveCalls;
  /** The rate limit shared by all moves into this store. */
  readonly limiter: CopyRateLimiter;
  readonly facts: MoveFacts;
  /** Proposes a chunk to the target. May call `done` synchronously. */
  readonly propose: (chunk: Chunk, done: (reply: MoveStepResult) => void) => void;
  /** Schedules the run's next step asynchronously. */
  readonly wake: () => void;
}

/**
 * Copies pages and changes from the source into the target's log. One request is in flight at a time. Each
 * starts where the previous response ended, while earlier chunks are still being committed and applied.
 */
export class Copier {
  /** Detects whether writes outpace the copy. */
  readonly rounds: CatchUpRounds = new CatchUpRounds();
  /** The source's last reported backlog: bytes of changes not yet fetched. */
  openBytes: number | undefined;
  /** The backlog is too large to defer, so changes are fetched before the next page. */
  isCatchingUp = false;
  readonly #order: MoveOrder;
  readonly #options: CopierOptions;
  readonly #pipeline: CopyPipeline;
  readonly #sources: SourceSelector;
  readonly #finalCatchUp: FinalCatchUp;
  /** The store that reported the backlog. */
  #backlogReporter: StoreId | undefined;
  /** The store that served each chunk. A delta from a freeze response has no entry. */
  readonly #readBy = new WeakMap<Chunk, StoreId>();
  #isRequestInFlight = false;
  /** The pipeline failed or was reset after the request was sent, so the response does not continue it. */
  #isResponseStale = false;
  #isStopped = false;
  #nextRequestAtMs = 0;
  #nextPollAtMs = 0;
  /** When the source last responded. */
  #respondedAtMs = Number.NEGATIVE_INFINITY;
  #trimmable = 0;
  #isWakeScheduled = false;
  #isResuming = false;

  constructor(order: MoveOrder, options: CopierOptions) {
    this.#order = order;
    this.#options = options;
    const { storeId, links, failpoints, tuning } = options.context;
    this.#finalCatchUp = new FinalCatchUp(tuning.closeBytes);
    this.#pipeline = new CopyPipeline(() => options.limiter.chunksMax, failpoints);
    this.#sources = new SourceSelector(storeId, (id) => links.isUp(id), failpoints);
  }

  /** No chunk is queued or awaiting apply. */
  get isIdle(): boolean {
    return this.#pipeline.isIdle;
  }

  /** Whether a small delta should precede the freeze once all pages are copied. */
  get isClosingIn(): boolean {
    return !this.#options.facts.isPastFreeze && this.#finalCatchUp.needsDelta(this.openBytes ?? 0);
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
    this.#pipeline.reset();
    this.#isResponseStale = true;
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
  onFreezeRefused(source: GroupRecord, openBytes: number): void {
    const { calls, context } = this.#options;
    this.openBytes = openBytes;
    // Otherwise a burst of writes before each freeze could prolong the final catch-up forever, unthrottled.
    this.#finalCatchUp.recordProgress(0);
    const reporter = this.#backlogReporter;
    if (reporter === undefined || reporter === calls.leaderOf(source)) return;
    this.#sources.avoid(reporter, context.now() + SILENT_MS);
  }

  /** Proposes queued chunks while the pipeline has capacity. */
  proposeQueued(source: GroupRecord): void {
    for (let chunk = this.#pipeline.dequeue(); chunk !== undefined; chunk = this.#pipeline.dequeue()) {
      this.#propose(source, chunk);
    }
  }

  #propose(source: GroupRecord, chunk: Chunk): void {
    const { limiter, propose, context } = this.#options;
    const sinceMs = context.now();
    propose(chunk, (reply) => {
      const isPage = chunk.step.step === MoveStep.importChunk;
      if (isPage && reply.status === MoveStepStatus.answered) limiter.applied(context.now() - sinceMs);
      this.#onSettled(source, this.#readBy.get(chunk), chunk, reply);
    });
  }

  /** Requests the next chunk unless the pipeline is full. */
  copy(kind: 'page' | 'changes', source: GroupRecord, applied: CopyPosition): void {
    const { facts, limiter, context } = this.#options;
    if (!this.#pipeline.hasCapacity) return;
    const position = this.#pipeline.end(applied);
    // The last page or delta may already be in the pipeline. An empty request served by the local store would
    // then repeat in a busy loop.
    if (position === undefined || (kind === 'page' && position.isComplete)) return;
    if (kind === 'changes' && position.pos === facts.frozen?.revision) return;
    // A backlog small enough for a freeze is exempt from the rate limit.
    const isEnding = facts.isPastFreeze || (position.isComplete && this.isClosingIn);
    if (!isEnding && !limiter.allows(kind, context.now())) {
      // Waiting for the rate limiter does not count as a stall.
      facts.progressed(context.now());
      if (kind === 'page') this.#wakeAfter(limiter.pageDelayMs(context.now()));
      // A previous leader may have frozen the source. The rate limit must not prolong that outage.
      if (context.now() - this.#respondedAtMs >= FREEZE_POLL_MS) this.pollFreeze(source, applied);
      return;
    }
    const request = this.#buildRequest(kind, position);
    this.#send(source, request, (storeId, reply) => this.#onResponse(source, storeId, position, reply));
  }

  #buildRequest(kind: 'page' | 'changes', { cursor, pos, isComplete }: CopyPosition): CopyRequestBody {
    const { limiter } = this.#options;
    const { moveId, shard } = this.#order;
    if (kind === 'page') {
      return { kind: CopyRequestKind.page, moveId, shard, cursor, minView: pos, bytesMax: limiter.pageBytes };
    }
    const bytesMax = isComplete && this.isClosingIn ? this.#finalCatchUp.deltaBytes : limits.importPieceBytes;
    return { kind: CopyRequestKind.changes, moveId, shard, from: pos, bytesMax };
  }

  /** Uses a timer because ticks are too coarse for the delays between pages. */
  #wakeAfter(ms: number): void {
    if (ms === 0 || this.#isWakeScheduled) return;
    this.#isWakeScheduled = true;
    this.#options.context.timers.set(ms, () => {
      this.#isWakeScheduled = false;
      if (!this.#isStopped) this.#options.wake();
    });
  }

  /** Periodically checks whether the source is frozen, without copying. */
  pollFreeze(source: GroupRecord, applied: CopyPosition): void {
    const nowMs = this.#options.context.now();
    if (nowMs < this.#nextPollAtMs) return;
    this.#nextPollAtMs = nowMs + FREEZE_POLL_MS;
    const { moveId, shard } = this.#order;
    const request = { kind: CopyRequestKind.changes, moveId, shard, from: applied.pos, bytesMax: 0 } as const;
    this.#send(source, request, (storeId, reply) => {
      if (reply?.verdict === MoveReplyStatus.changes && reply.frozen !== undefined) {
        this.#options.facts.sourceFroze(reply.frozen, nowMs);
        return;
      }
      if (reply?.verdict !== MoveReplyStatus.changes) this.#avoid(source, storeId, reply);
      // Rotate through all stores: one that is partitioned or has lost its replica never reports the freeze.
      this.#sources.avoid(storeId, nowMs + source.replicas.length * FREEZE_POLL_MS);
    });
  }

  /** Accepts a delta from a freeze response. Returns false if it does not match or the pipeline is busy. */
  take(source: GroupRecord, delta: Uint8Array, applied: CopyPosition): boolean {
    if (!this.#pipeline.isIdle) return false;
    const chunk = chunkOfDelta(delta, applied, this.#order, this.#options.context.hasher);
    if (typeof chunk === 'string') return false;
    this.#pipeline.enqueue(chunk);
    this.proposeQueued(source);
    return true;
  }

  #send(
    source: GroupRecord,
    request: CopyRequestBody,
    done: (storeId: StoreId, reply: MoveReply | undefined) => void,
  ): void {
    const { calls, wake, context, facts } = this.#options;
    const nowMs = context.now();
    if (this.#isRequestInFlight || nowMs < this.#nextRequestAtMs) return;
    const storeId = this.#sources.pick(source.replicas, calls.leaderOf(source), nowMs);
    if (storeId === undefined) {
      facts.log.problem = `no replica of group ${source.gid} is available to copy the shard from`;
      return;
    }
    this.#isRequestInFlight = true;
    this.#isResponseStale = false;
    calls.ask(storeId, source, request, (reply) => {
      this.#isRequestInFlight = false;
      if (this.#isStopped) return;
      done(storeId, reply);
      wake();
    });
  }

  #onResponse(
    source: GroupRecord,
    storeId: StoreId,
    position: CopyPosition,
    reply: MoveReply | undefined,
  ): void {
    const { limiter, facts, context } = this.#options;
    this.#respondedAtMs = context.now();
    switch (reply?.verdict) {
      case MoveReplyStatus.page:
        limiter.take('page', reply.page.length, context.now());
        facts.log.totalBytes = reply.totalBytes;
        this.#recordBacklog(storeId, reply.openBytes);
        if (
          reply.openBytes > context.tuning.catchUpBytes ||
          context.failpoints?.take('catch-up-first') === true
        ) {
          this.isCatchingUp = true;
        }
        this.#onChunk(source, storeId, chunkOfPage(reply.page, position, this.#order, context.hasher));
        return;
      case MoveReplyStatus.changes:
        this.#onChanges(source, storeId, position, reply);
        return;
      case MoveReplyStatus.gone:
        facts.opened(reply.r0, context.now());
        return;
      default:
        this.#avoid(source, storeId, reply);
    }
  }

  #recordBacklog(storeId: StoreId, openBytes: number): void {
    this.openBytes = openBytes;
    this.#backlogReporter = storeId;
  }

  #onChanges(
    source: GroupRecord,
    storeId: StoreId,
    position: CopyPosition,
    reply: Extract<MoveReply, { verdict: typeof MoveReplyStatus.changes }>,
  ): void {
    const { limiter, facts, context } = this.#options;
    const nowMs = context.now();
    limiter.take('changes', reply.delta.length, nowMs);
    if (position.isComplete && this.isClosingIn) {
      this.#finalCatchUp.recordProgress((this.openBytes ?? 0) - reply.openBytes);
      // Small deltas are deliberately slow, so outpacing them must not trigger throttling.
      this.rounds.restart();
    }
    this.#recordBacklog(storeId, reply.openBytes);
    // The probe after a resume is not a round: it would be a false baseline for the real catch-up.
    if (!this.#isResuming) this.rounds.recordBacklog(reply.delta.length + reply.openBytes, nowMs);
    if (this.#isResuming || reply.openBytes <= context.tuning.caughtUpBytes) this.isCatchingUp = false;
    this.#isResuming = false;
    // This catch-up succeeded. The backlog is expected to grow again while pages are copied.
    if (!position.isComplete && !this.isCatchingUp) this.rounds.restart();
    if (reply.frozen !== undefined) facts.sourceFroze(reply.frozen, nowMs);
    if (reply.delta.length > 0) {
      this.#onChunk(source, storeId, chunkOfDelta(reply.delta, position, this.#order, context.hasher));
      return;
    }
    this.isCatchingUp = false;
    facts.progressed(nowMs);
    // This replica lacks the remaining changes; another one may have them.
    const isBehind = facts.frozen !== undefined && position.pos < facts.frozen.revision;
    if (isBehind) this.#sources.avoid(storeId, nowMs + BEHIND_MS);
  }

  /** Avoids a store for a period that depends on its response. */
  #avoid(source: GroupRecord, storeId: StoreId, reply: MoveReply | undefined): void {
    const nowMs = this.#options.context.now();
    const isAnswer = reply !== undefined && reply.verdict !== MoveReplyStatus.noReplica;
    const isBusy = reply?.verdict === MoveReplyStatus.busy;
    this.#sources.avoid(storeId, nowMs + (isBusy ? reply.retryAfterMs : isAnswer ? BEHIND_MS : SILENT_MS));
    // A follower may not have applied the export yet, but the leader has.
    const isLeader = storeId === this.#options.calls.leaderOf(source);
    if (isLeader && reply?.verdict === MoveReplyStatus.notSource) this.#options.facts.isSourceUnsure = true;
  }

  #onChunk(source: GroupRecord, storeId: StoreId, chunk: Chunk | ChunkRejection): void {
    if (typeof chunk !== 'string') {
      if (this.#isResponseStale) return;
      this.#pipeline.enqueue(chunk);
      this.#readBy.set(chunk, storeId);
      this.proposeQueued(source);
      return;
    }
    const { facts, context } = this.#options;
    if (chunk === 'corrupt') facts.log.corruptChunk(storeId);
    this.#sources.avoid(storeId, context.now() + BEHIND_MS);
  }

  #onSettled(source: GroupRecord, from: StoreId | undefined, chunk: Chunk, reply: MoveStepResult): void {
    const { facts, context } = this.#options;
    if (reply.status === MoveStepStatus.overloaded)
      this.#nextRequestAtMs = context.now() + reply.retryAfterMs;
    const isBehindFailure = this.#pipeline.isBroken;
    if (!this.#pipeline.settled(chunk, reply)) {
      this.#isResponseStale = true;
      // The target rejected an item, which can be invalid even when the chunk's checksum matches.
      const isRefused = reply.status === MoveStepStatus.answered && from !== undefined;
      if (isRefused && !isBehindFailure) this.#sources.avoid(from, context.now() + SILENT_MS);
      return;
    }
    facts.log.chunkApplied(chunk.bytes, context.now());
    facts.progressed(context.now());
    if (chunk.step.step !== MoveStep.importDelta) return;
    this.rounds.recordApplied(chunk.bytes);
    this.#trimmable += chunk.bytes;
    const isTrimDue =
      this.#trimmable >= context.tuning.trimBytes || context.failpoints?.take('trim-at-once') === true;
    if (isTrimDue && !facts.isPastFreeze) this.#trim(source, chunk.after.pos);
  }

  /** Lets the source drop changes that the target has applied and will never request again. */
  #trim(source: GroupRecord, to: number): void {
    const { moveId, shard } = this.#order;
    const { calls, context } = this.#options;
    this.#trimmable = 0;
    calls.step(source, { step: MoveStep.trimExport, moveId, shard, to }, (reply) => {
      const outcome = reply?.status === MoveStepStatus.answered ? reply.outcome : undefined;
      // One entry trims only a few thousand changes. If some remain, trim again after the next delta.
      if (outcome?.answer === MoveAnswer.trimmed && outcome.r0 < to)
        this.#trimmable += context.tuning.trimBytes;
    });
  }
}
