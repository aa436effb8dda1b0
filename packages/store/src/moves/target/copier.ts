import { EMPTY_BYTES, type StoreId, type TransferPart, TransferWindow } from '@flotilla/base';
import {
  type CopyLimit,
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
import { COPY_WINDOW_BYTES_MAX, PAGE_REQUESTS_MAX } from '../tuning.ts';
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
/** Changes may always fill this many chunks, because a copy that falls behind has to throttle writers. */
const DELTAS_MIN = 4;
/** The most that earlier latencies add to the timeout of a request. */
const SLOW_MS_MAX = 2_000;

/** The task's decision to copy, which holds until its next event. */
interface Wanted {
  readonly kind: 'page' | 'changes';
  readonly source: GroupRecord;
  readonly applied: CopyPosition;
}

/** Requests to one store, each for the chunk after that of the previous one. */
interface Sequence {
  readonly storeId: StoreId;
  /** Where the next response must start. */
  position: CopyPosition;
  unanswered: number;
  /** The size of the last page. Further requests need not wait for a response once there is one. */
  pageBytes: number | undefined;
}

export interface CopierOptions {
  readonly context: MoveContext;
  readonly calls: MoveCalls;
  readonly facts: MoveFacts;
  /** Proposes a chunk to the target. May call `done` synchronously. */
  readonly propose: (chunk: Chunk, done: (reply: MoveStepResult) => void) => void;
  /** Schedules the task's next step asynchronously. */
  readonly wake: () => void;
}

/**
 * Copies pages and changes from the source into the target's log. The scheduler decides when a request is sent.
 * A window limits the pages between request and apply, so that reading, sending, committing and applying overlap.
 */
export class Copier {
  /** Detects whether writes outpace the copy. */
  readonly rounds: CatchUpRounds = new CatchUpRounds();
  /** The source's last reported backlog: bytes of changes not yet fetched. */
  openBytes: number | undefined;
  /** The backlog is too large to defer, so changes are fetched before the next page. */
  isCatchingUp = false;
  /** The size of the shard, as far as the source has reported it. */
  shardBytes: number | undefined;
  readonly #order: MoveOrder;
  readonly #options: CopierOptions;
  readonly #pipeline = new CopyPipeline();
  readonly #window = new TransferWindow(COPY_WINDOW_BYTES_MAX);
  readonly #sources: SourceSelector;
  readonly #finalCatchUp: FinalCatchUp;
  /** The store that reported the backlog. */
  #backlogReporter: StoreId | undefined;
  #wanted: Wanted | undefined;
  /** Responses to the requests of an earlier sequence do not continue the pipeline, and are ignored. */
  #sequence: Sequence | undefined;
  #isPolling = false;
  #isStopped = false;
  #nextRequestAtMs = 0;
  #nextPollAtMs = 0;
  /** When the source last responded. */
  #respondedAtMs = Number.NEGATIVE_INFINITY;
  #trimmable = 0;
  #isResuming = false;

  constructor(order: MoveOrder, options: CopierOptions) {
    this.#order = order;
    this.#options = options;
    const { storeId, links, failpoints, tuning } = options.context;
    this.#finalCatchUp = new FinalCatchUp(tuning.closeBytes);
    this.#sources = new SourceSelector(storeId, (id) => links.isUp(id), failpoints);
  }

  /** Whether no chunk is awaiting apply. */
  get isIdle(): boolean {
    return this.#pipeline.length === 0;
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
    this.#sequence = undefined;
    this.#wanted = undefined;
    this.rounds.restart();
    this.openBytes = undefined;
    this.isCatchingUp = false;
    this.#trimmable = 0;
  }

  /** Ignores any responses that are still outstanding. */
  stop(): void {
    this.#isStopped = true;
    this.#options.context.host.background.cancel('move', this.#scheduled);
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

  /** What the copy is waiting for at this moment; undefined if it has nothing to do. */
  limit(): CopyLimit | undefined {
    const { background } = this.#options.context.host;
    const wait = this.#wanted && background.waitOf('move');
    const unanswered = this.#sequence?.unanswered ?? 0;
    if (wait !== undefined || unanswered + this.#pipeline.length === 0) return wait;
    if (this.#window.isAtMax) return 'round-trip';
    if (unanswered > this.#pipeline.length) return 'source';
    return background.isContended ? 'clients' : 'replication';
  }

  /** Withdraws the last call of `copy`, because the task is about to decide again. */
  withdraw(): void {
    this.#wanted = undefined;
  }

  /** Requests further chunks, as far as the window and the scheduler allow. */
  copy(kind: 'page' | 'changes', source: GroupRecord, applied: CopyPosition): void {
    const { facts, context } = this.#options;
    const { background } = context.host;
    const wanted = { kind, source, applied };
    const position = this.#nextPosition(wanted);
    if (position === undefined) return;
    // A backlog small enough for a freeze is not background work.
    if (facts.isPastFreeze || (position.isComplete && this.isClosingIn)) {
      background.charge('move', this.#request(wanted, position));
      return;
    }
    this.#wanted = wanted;
    background.schedule('move', this.#scheduled);
    if (background.waitOf('move') !== 'rate') return;
    // Waiting for the rate limit does not count as a stall.
    facts.progressed(context.now());
    // A previous leader may have frozen the source. The rate limit must not prolong that outage.
    if (context.now() - this.#respondedAtMs >= FREEZE_POLL_MS) this.pollFreeze(source, applied);
  }

  readonly #scheduled = (): number => {
    const wanted = this.#wanted;
    const position = wanted && this.#nextPosition(wanted);
    if (wanted === undefined || position === undefined) return 0;
    const bytes = this.#request(wanted, position);
    if (bytes > 0) this.#options.context.host.background.schedule('move', this.#scheduled);
    return bytes;
  };

  get #pageBytes(): number {
    const stepBytes = this.#options.context.host.background.stepBytes('move');
    return Math.min(stepBytes, this.#window.bytes, limits.importPieceBytes);
  }

  /** Returns the position after the last response, or undefined if no request may be sent now. */
  #nextPosition({ kind, source, applied }: Wanted): CopyPosition | undefined {
    const { facts, context } = this.#options;
    const position = this.#pipeline.end(applied);
    if (position === undefined || this.#isPolling || context.now() < this.#nextRequestAtMs) return undefined;
    const sequence = this.#sequence;
    const isAwaiting = sequence !== undefined && sequence.unanswered > 0;
    if ((isAwaiting || !this.isIdle) && context.failpoints?.take('copy-line-of-one') === true)
      return undefined;
    if (isAwaiting && (kind === 'changes' || !this.#mayRequestAhead(source, sequence))) return undefined;
    // The last page or delta may already be in the pipeline. An empty request served by the local store would
    // then repeat in a busy loop.
    if (kind === 'page')
      return !position.isComplete && this.#window.fits(this.#pageBytes) ? position : undefined;
    const chunksMax = Math.max(DELTAS_MIN, this.#window.bytes / limits.importPieceBytes);
    return this.#pipeline.length < chunksMax && position.pos !== facts.frozen?.revision
      ? position
      : undefined;
  }

  #mayRequestAhead(source: GroupRecord, { storeId, unanswered, pageBytes }: Sequence): boolean {
    const { storeId: own } = this.#options.context;
    // The local store responds without a round trip.
    if (storeId === own || pageBytes === undefined || unanswered >= PAGE_REQUESTS_MAX) return false;
    // A sequence ends when a better source, such as the local replica, has become available.
    return this.#pickSource(source) === storeId;
  }

  /** Sends one request. Returns the expected size of the response, which is corrected when it arrives. */
  #request({ kind, source }: Wanted, position: CopyPosition): number {
    const { calls, context, wake } = this.#options;
    const former = this.#sequence;
    const isNext = former !== undefined && former.unanswered > 0;
    const storeId = isNext ? former.storeId : this.#pickSource(source);
    if (storeId === undefined) return 0;
    const pageBytes = kind === 'page' && former?.storeId === storeId ? former.pageBytes : undefined;
    const sequence = isNext ? former : { storeId, position, unanswered: 0, pageBytes };
    const part = kind === 'page' ? this.#window.send(this.#pageBytes, context.now()) : undefined;
    const expectedBytes = pageBytes ?? 0;
    this.#sequence = sequence;
    sequence.unanswered++;
    const onReply = (reply: MoveReply | undefined): void => {
      sequence.unanswered--;
      context.host.background.charge('move', bytesOf(reply) - expectedBytes);
      if (this.#isStopped) return;
      this.#wanted = undefined;
      const chunk = this.#sequence === sequence ? this.#onResponse(source, sequence, reply) : undefined;
      if (chunk !== undefined) this.#propose(source, chunk, storeId, part);
      else {
        if (part !== undefined) this.#window.release(part);
        if (this.#sequence === sequence) this.#sequence = undefined;
      }
      wake();
    };
    const request = this.#buildRequest(position, part?.bytes, isNext);
    calls.ask(storeId, source, request, onReply, Math.min(2 * this.#window.latestMs, SLOW_MS_MAX));
    return expectedBytes;
  }

  /** Builds the request for a page, or for changes if `pageBytes` is undefined. */
  #buildRequest(position: CopyPosition, pageBytes: number | undefined, isNext: boolean): CopyRequestBody {
    const { cursor, pos, isComplete } = position;
    const { moveId, shard } = this.#order;
    if (pageBytes !== undefined) {
      const page = { kind: CopyRequestKind.page, moveId, shard, minView: pos, bytesMax: pageBytes } as const;
      return isNext ? { ...page, cursor: EMPTY_BYTES, isNext } : { ...page, cursor };
    }
    const bytesMax = isComplete && this.isClosingIn ? this.#finalCatchUp.deltaBytes : limits.importPieceBytes;
    return { kind: CopyRequestKind.changes, moveId, shard, from: pos, bytesMax };
  }

  #propose(source: GroupRecord, chunk: Chunk, from?: StoreId, part?: TransferPart): void {
    const { propose, context } = this.#options;
    this.#pipeline.add(chunk);
    propose(chunk, (reply) => {
      this.#wanted = undefined;
      const isApplied = this.#onSettled(source, from, chunk, reply);
      if (part === undefined) return;
      if (isApplied) this.#window.acknowledge(part, context.now(), context.host.background.queueMs);
      else this.#window.release(part);
    });
  }

  /** Periodically checks whether the source is frozen, without copying. */
  pollFreeze(source: GroupRecord, applied: CopyPosition): void {
    const { calls, context, facts, wake } = this.#options;
    const nowMs = context.now();
    if (nowMs < this.#nextPollAtMs) return;
    this.#nextPollAtMs = nowMs + FREEZE_POLL_MS;
    const isBusy = this.#isPolling || (this.#sequence?.unanswered ?? 0) > 0;
    const storeId = isBusy ? undefined : this.#pickSource(source);
    if (storeId === undefined) return;
    const { moveId, shard } = this.#order;
    const request = { kind: CopyRequestKind.changes, moveId, shard, from: applied.pos, bytesMax: 0 } as const;
    this.#isPolling = true;
    calls.ask(storeId, source, request, (reply) => {
      this.#isPolling = false;
      if (this.#isStopped) return;
      wake();
      if (reply?.verdict === MoveReplyStatus.changes && reply.frozen !== undefined) {
        facts.sourceFroze(reply.frozen, nowMs);
        return;
      }
      if (reply?.verdict !== MoveReplyStatus.changes) this.#avoid(source, storeId, reply);
      // Rotate through all stores: one that is partitioned or has lost its replica never reports the freeze.
      this.#sources.avoid(storeId, nowMs + source.replicas.length * FREEZE_POLL_MS);
    });
  }

  /** Accepts a delta from a freeze response. Returns false if it does not match or the pipeline is busy. */
  take(source: GroupRecord, delta: Uint8Array, applied: CopyPosition): boolean {
    if (!this.isIdle) return false;
    const chunk = chunkOfDelta(delta, applied, this.#order, this.#options.context.hasher);
    if (typeof chunk === 'string') return false;
    this.#sequence = undefined;
    this.#propose(source, chunk);
    return true;
  }

  #pickSource(source: GroupRecord): StoreId | undefined {
    const { calls, context, facts } = this.#options;
    const storeId = this.#sources.pick(source.replicas, calls.leaderOf(source), context.now());
    if (storeId === undefined)
      facts.log.problem = `no replica of group ${source.gid} is available to copy the shard from`;
    return storeId;
  }

  /** Returns the chunk that continues the copy, if the response has one. */
  #onResponse(source: GroupRecord, sequence: Sequence, reply: MoveReply | undefined): Chunk | undefined {
    const { facts, context } = this.#options;
    const { storeId, position } = sequence;
    this.#respondedAtMs = context.now();
    switch (reply?.verdict) {
      case MoveReplyStatus.page: {
        facts.log.totalBytes = reply.totalBytes;
        this.shardBytes = Math.max(reply.totalBytes, reply.page.length);
        this.#recordBacklog(storeId, reply.openBytes);
        if (
          reply.openBytes > context.tuning.catchUpBytes ||
          context.failpoints?.take('catch-up-first') === true
        ) {
          this.isCatchingUp = true;
        }
        const chunk = this.#accepted(storeId, chunkOfPage(reply.page, position, this.#order, context.hasher));
        sequence.position = chunk?.after ?? position;
        sequence.pageBytes = reply.page.length;
        // The requests that were sent beyond the last page fail.
        if (sequence.position.isComplete) this.#sequence = undefined;
        return chunk;
      }
      case MoveReplyStatus.changes:
        return this.#onChanges(storeId, position, reply);
      case MoveReplyStatus.gone:
        facts.opened(reply.r0, context.now());
        return undefined;
      default:
        if (reply === undefined) this.#window.collapse();
        this.#avoid(source, storeId, reply);
        return undefined;
    }
  }

  #recordBacklog(storeId: StoreId, openBytes: number): void {
    this.openBytes = openBytes;
    this.#backlogReporter = storeId;
  }

  #onChanges(
    storeId: StoreId,
    position: CopyPosition,
    reply: Extract<MoveReply, { verdict: typeof MoveReplyStatus.changes }>,
  ): Chunk | undefined {
    const { facts, context } = this.#options;
    const nowMs = context.now();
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
    if (reply.delta.length > 0)
      return this.#accepted(storeId, chunkOfDelta(reply.delta, position, this.#order, context.hasher));
    this.isCatchingUp = false;
    facts.progressed(nowMs);
    // This replica lacks the remaining changes; another one may have them.
    const isBehind = facts.frozen !== undefined && position.pos < facts.frozen.revision;
    if (isBehind) this.#sources.avoid(storeId, nowMs + BEHIND_MS);
    return undefined;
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

  #accepted(storeId: StoreId, chunk: Chunk | ChunkRejection): Chunk | undefined {
    if (typeof chunk !== 'string') return chunk;
    const { facts, context } = this.#options;
    if (chunk === 'corrupt') facts.log.corruptChunk(storeId);
    this.#sources.avoid(storeId, context.now() + BEHIND_MS);
    return undefined;
  }

  /** Returns whether the chunk was applied. */
  #onSettled(source: GroupRecord, from: StoreId | undefined, chunk: Chunk, reply: MoveStepResult): boolean {
    const { facts, context } = this.#options;
    if (reply.status === MoveStepStatus.overloaded)
      this.#nextRequestAtMs = context.now() + reply.retryAfterMs;
    const isBehindFailure = this.#pipeline.isBroken;
    if (!this.#pipeline.settled(chunk, reply)) {
      this.#sequence = undefined;
      this.#window.collapse();
      // The target rejected an item, which can be invalid even when the chunk's checksum matches.
      const isRefused = reply.status === MoveStepStatus.answered && from !== undefined;
      if (isRefused && !isBehindFailure) this.#sources.avoid(from, context.now() + SILENT_MS);
      return false;
    }
    facts.log.chunkApplied(chunk.bytes, context.now());
    facts.progressed(context.now());
    if (chunk.step.step !== MoveStep.importDelta) return true;
    this.rounds.recordApplied(chunk.bytes);
    this.#trimmable += chunk.bytes;
    const isTrimDue =
      this.#trimmable >= context.tuning.trimBytes || context.failpoints?.take('trim-at-once') === true;
    if (isTrimDue && !facts.isPastFreeze) this.#trim(source, chunk.after.pos);
    return true;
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

function bytesOf(reply: MoveReply | undefined): number {
  if (reply?.verdict === MoveReplyStatus.page) return reply.page.length;
  return reply?.verdict === MoveReplyStatus.changes ? reply.delta.length : 0;
}
