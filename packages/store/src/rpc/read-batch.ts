import { DecodeError, isTooLate, Reader, Writer } from '@flotilla/base';
import type { ReadBatch, Refusal } from '@flotilla/host';
import type { ColdHole, Intent, ReadContext, ScanSteps } from '@flotilla/kv';
import {
  BatchStatus,
  beginResults,
  emptyRead,
  endResults,
  isKeyRead,
  markOneState,
  type Read,
  type ReadHead,
  ReadLevel,
  readRead,
  writeBatchWait,
  writeMalformed,
  writeNotReady,
} from '@flotilla/wire';
import { isMarkRequest } from '@flotilla/wire/internal/absence-marks';
import type { Account } from '../admission/accounts.ts';
import type { RateLimiter } from '../admission/rate-limiter.ts';
import type { ReadRequest, Rejection } from '../admission/request.ts';
import { checkRead } from '../auth/check-requests.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import { replaceResults } from '../tiering/failed-results.ts';
import type { SampledBatch } from '../usage/request-sampler.ts';
import type { ClientConnection } from './client-connection.ts';
import { allocateReply, recycleReply } from './reply-buffers.ts';
import type { BatchOwner } from './write-batch.ts';

/** Reads beyond this many result bytes are deferred to another batch, so that the reply fits in a frame. */
export const RESULT_BYTES_SOFT = 2_097_152;
/** The clock is read after each scan, and after this many gets or this many bytes that they have read. */
const UNTIMED_GETS = 64;
const UNTIMED_BYTES = 262_144;
/** The reply starts with room for a small result per read, because each growth allocates and copies. */
const RESULT_BYTES = 256;
const INITIAL_BYTES_MAX = 16_384;
/** A batch in flight delays the later ones of its client, so it waits only briefly for cold values. */
const COLD_WAIT_MS = 100;

/** Executes one read on a snapshot instead of the applied state, and writes one result. */
export type PinnedReader = (read: Read, out: Writer, holes: ColdHole[]) => void;

/** An evaluation, which may take several steps. */
interface Evaluation {
  readonly from: Reader;
  readonly out: Writer;
  /** The offset of the length of all results. */
  readonly lengthAt: number;
  /** `awaited` is the log time that the results anticipate; 0 if they are valid now. */
  readonly expiry: { readonly cutoff: number; awaited: number };
  /** The results that have holes. */
  readonly cold: { readonly from: number; readonly to: number; readonly holes: readonly ColdHole[] }[];
  readonly context: ReadContext & { readonly holes: ColdHole[] };
  /** The current read, and the offset of its result. */
  readonly read: Read;
  resultAt: number;
  /** The limits of the current step. */
  stopAtMs: number;
  bytesMax: number;
  /** The applied index at the first step. */
  firstIndex: number | undefined;
  remaining: number;
  executed: number;
  /** The reads that the client must send again. */
  deferred: number;
}

/**
 * A client's batch of reads. It is decoded again at each evaluation, so a waiting batch costs only its
 * encoded bytes. Reads for which the store has no time continue later, without another confirmation: the applied state
 * only advances, so it remains at least as new as when the batch was confirmed.
 */
export class ClientReadBatch implements ReadBatch, ReadRequest, ScanSteps {
  readonly account: Account;
  readonly deadlineMs: number;
  readonly urgency = 'normal';
  paused: ScanSteps['paused'];
  readonly #owner: BatchOwner;
  readonly #replica: DataReplica;
  readonly #connection: ClientConnection;
  readonly #head: ReadHead;
  readonly #body: Uint8Array;
  readonly #bodyAt: number;
  readonly #bytesMax: number;
  readonly #limiter: RateLimiter | undefined;
  readonly #pinned: PinnedReader | undefined;
  readonly #isOutsideWindow: boolean;
  readonly #isSole: boolean;
  readonly #arrivedAt: number;
  readonly #sample: SampledBatch | undefined;
  #isNew = true;
  /** A batch waits for intents only once. */
  #wasHeld = false;
  #evaluation: Evaluation | undefined;
  #leaderTime: number | undefined;
  /**
   * The time by which records count as expired. It never increases, so that records that expire while the batch
   * waits cannot delay it further.
   */
  #cutoff: number;

  constructor(
    owner: BatchOwner,
    replica: DataReplica,
    connection: ClientConnection,
    request: {
      readonly head: ReadHead;
      readonly body: Uint8Array;
      readonly at: number;
      readonly bytesMax: number;
      readonly account: Account;
      /** The limiter that has charged the batch. */
      readonly limiter?: RateLimiter | undefined;
      readonly pinned?: PinnedReader | undefined;
      readonly isOutsideWindow?: boolean;
      readonly isSole?: boolean;
      readonly sample?: SampledBatch | undefined;
    },
    nowMs: number,
  ) {
    this.#owner = owner;
    this.#replica = replica;
    this.#connection = connection;
    this.#head = request.head;
    this.#body = request.body;
    this.#bodyAt = request.at;
    this.#bytesMax = request.bytesMax;
    this.#arrivedAt = nowMs;
    this.#sample = request.sample;
    this.account = request.account;
    this.#limiter = request.limiter;
    this.#pinned = request.pinned;
    this.#isOutsideWindow = request.isOutsideWindow === true;
    this.#isSole = request.isSole === true;
    this.deadlineMs = nowMs + request.head.timeLeftMs;
    this.#cutoff = request.head.level === ReadLevel.stale ? 0 : Number.POSITIVE_INFINITY;
  }

  setLeaderTime(time: number): void {
    this.#leaderTime = time;
  }

  get bytes(): number {
    return this.#body.length;
  }

  get isDone(): boolean {
    return (this.#evaluation?.remaining ?? 0) === 0;
  }

  /** Each later wait has a limit of its own. */
  #leave(): void {
    if (this.#isNew) this.#owner.readLeft(this.bytes);
    this.#isNew = false;
  }

  evaluate(): void {
    this.#leave();
    this.#begin();
    const limitMs = this.#owner.admission.readTimeMs(this.account, !isKeyRead(this.#body[this.#bodyAt] ?? 0));
    if (limitMs > 0 || this.isDone) this.#step(limitMs, this.#bytesMax);
  }

  resume(limitMs: number): number {
    const owner = this.#owner;
    // A batch that takes most of its time returns what it has, and the client sends the rest again.
    const hasBegun = this.#evaluation?.executed !== 0 || this.paused !== undefined;
    const isLate = hasBegun && isTooLate(owner.now() - this.#arrivedAt, this.#head.timeLeftMs);
    const bytesMax =
      isLate || !this.#connection.isOpen ? 0 : Math.min(this.#bytesMax, owner.admission.resultBytesMax);
    let costMs = 0;
    const isRunning = owner.attempt(this.#replica, () => {
      costMs = this.#step(limitMs, bytesMax);
    });
    if (!isRunning) this.refused({ kind: 'not-leader' });
    else if (this.isDone) this.deliver();
    return costMs;
  }

  shouldPause(heldBytes: number): boolean {
    const { stopAtMs, bytesMax } = this.#evaluation as Evaluation;
    const { admission } = this.#owner;
    return bytesMax > 0 && heldBytes <= admission.resultBytesMax && admission.pausesScan(stopAtMs);
  }

  #begin(): void {
    const capacity = Math.min(RESULT_BYTES * Math.max(1, this.#head.count), INITIAL_BYTES_MAX);
    const out = new Writer(capacity, allocateReply);
    this.#cutoff = Math.min(this.#cutoff, this.#leaderTime ?? this.#owner.logTime());
    const expiry = { cutoff: this.#cutoff, awaited: 0 };
    const isStale = this.#head.level === ReadLevel.stale;
    this.paused = undefined;
    this.#evaluation = {
      from: new Reader(this.#body, this.#bodyAt),
      out,
      lengthAt: beginResults(out, this.#head.request),
      expiry,
      context: { clock: this.#owner.logTime, isStale, expiry, holes: [], steps: this, intents: undefined },
      read: emptyRead(),
      resultAt: 0,
      stopAtMs: 0,
      bytesMax: 0,
      cold: [],
      firstIndex: undefined,
      remaining: this.#head.count,
      executed: 0,
      deferred: 0,
    };
  }

  /** Continues the evaluation, and returns the cost. */
  #step(limitMs: number, bytesMax: number): number {
    const evaluation = this.#evaluation as Evaluation;
    const { out } = evaluation;
    const startMs = this.#owner.now();
    const startBytes = out.length;
    evaluation.stopAtMs = startMs + limitMs;
    evaluation.bytesMax = this.#connection.isCrowded() ? 0 : bytesMax;
    try {
      this.#execute(evaluation);
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      evaluation.remaining = 0;
      evaluation.expiry.awaited = 0;
      evaluation.cold.length = 0;
      evaluation.context.intents = undefined;
      out.reset();
      writeMalformed(out, this.#head.request, cause.message);
    }
    return this.#owner.admission.chargeReads(
      this.account,
      this.#owner.now() - startMs,
      Math.max(0, out.length - startBytes),
    );
  }

  #execute(evaluation: Evaluation): void {
    const { from, out, read, context, stopAtMs } = evaluation;
    const { machine, applied } = this.#replica;
    evaluation.firstIndex ??= applied.index;
    const timedFrom = out.length + machine.expiredBytesRead + UNTIMED_BYTES;
    const { holes } = context;
    while (evaluation.remaining > 0) {
      const isAdmitted = this.paused !== undefined || this.#nextRead(evaluation);
      if (isAdmitted && this.#pinned !== undefined) this.#pinned(read, out, holes);
      else if (isAdmitted && isMarkRequest(read)) this.#owner.marks.issue(this.#replica, read, out);
      else if (isAdmitted) machine.read(read, out, context);
      if (this.paused !== undefined) return;
      evaluation.remaining--;
      if (!isAdmitted) continue;
      if (holes.length > 0)
        evaluation.cold.push({ from: evaluation.resultAt, to: out.length, holes: holes.splice(0) });
      const isTimed =
        ++evaluation.executed % UNTIMED_GETS === 0 ||
        !isKeyRead(read.kind) ||
        out.length + machine.expiredBytesRead >= timedFrom;
      if (isTimed && evaluation.remaining > 0 && this.#owner.now() >= stopAtMs) return;
    }
    from.expectEnd();
    if (this.#head.count > 0) this.#connection.vouch();
    endResults(out, evaluation.lengthAt);
    if (this.#connection.acceptsOneState && evaluation.firstIndex === applied.index)
      markOneState(out, evaluation.lengthAt);
  }

  /** Decodes the next read. Returns false if it has been answered: it is denied, or must be sent again because the reply is full. */
  #nextRead(evaluation: Evaluation): boolean {
    const { from, out, read, bytesMax } = evaluation;
    readRead(from, read);
    evaluation.resultAt = out.length;
    if (out.length <= bytesMax) return checkRead(this.#connection, read, out);
    writeNotReady(out, 'deferred');
    evaluation.deferred++;
    return false;
  }

  /** Replaces all results by a retryable status if the client has too many unread replies. */
  #deferIfCrowded(): void {
    if (!this.#connection.isCrowded()) return;
    this.#begin();
    this.#step(0, 0);
  }

  deliver(): void {
    if (!this.isDone) {
      this.#owner.admission.queueReads(this);
      return;
    }
    const { expiry, context } = this.#evaluation as Evaluation;
    const { awaited } = expiry;
    if (awaited > 0) {
      this.#discardEvaluation();
      this.#owner.awaitLogTime(this.#replica, this, awaited);
      return;
    }
    if (context.intents !== undefined && this.#awaitIntents(context.intents)) return;
    // All batches of a turn are evaluated before any is delivered, so together they may exceed the limit.
    this.#deferIfCrowded();
    const evaluation = this.#evaluation as Evaluation;
    if (evaluation.cold.length > 0) this.#fill(evaluation);
    else this.#reply();
    // A wait for the object store or for an intent is no sign of a busy store.
    if (!this.#wasHeld) this.#owner.readAnswered(this.#arrivedAt);
  }

  /** Returns whether the batch waits. Reads that have their results must not wait for the others. */
  #awaitIntents(intents: readonly Intent[]): boolean {
    if (this.#isSole || this.#wasHeld || intents.length < this.#head.count) return false;
    this.#wasHeld = this.#owner.holdReads(this.#replica, this, {
      connection: this.#connection,
      isOutsideWindow: this.#isOutsideWindow,
      bytes: this.bytes,
      deadlineMs: this.deadlineMs,
      intents,
    });
    if (this.#wasHeld) this.#discardEvaluation();
    return this.#wasHeld;
  }

  #discardEvaluation(): void {
    this.#evaluation = undefined;
    this.#leaderTime = undefined;
  }

  #fill({ out, cold: results, lengthAt, executed }: Evaluation): void {
    // A waiting reply is charged for its whole buffer, and a reused one may be much larger than the reply.
    const buffer = out.bytes;
    out.bytes = out.finish();
    recycleReply(buffer);
    const replica = this.#replica;
    // Only a leader knows that the stub of a stale read is current. Elsewhere the client is sent to the next replica.
    // The stub of a snapshot may be outdated on any replica.
    const isCurrent =
      this.#pinned === undefined &&
      (this.#head.level !== ReadLevel.stale || (replica.isLeader && this.#owner.isSureToLead(replica)));
    const reply = {
      out,
      results: results.map(({ holes }) => holes),
      // Reads that have their results must not wait for the others.
      waitMs: executed > results.length ? 0 : COLD_WAIT_MS,
      currentAtMs: isCurrent ? this.#arrivedAt : Number.NEGATIVE_INFINITY,
    };
    this.#owner.coldReads.fill(reply, (failures, hasWaited) => {
      const failed = results.flatMap(({ from, to }, at) => {
        const failure = failures[at];
        if (failure === undefined) return [];
        if (failure.kind !== 'unconfirmed' || this.#pinned === undefined) return [{ from, to, failure }];
        // A snapshot has no other replica and gets no newer stub, so a retry cannot help.
        const why = `${failure.why}; restore the object, or overwrite the key, and open a new snapshot`;
        return [{ from, to, failure: { kind: 'lost' as const, why } }];
      });
      replaceResults(out, failed);
      endResults(out, lengthAt);
      if (hasWaited) this.#deferIfCrowded();
      this.#reply();
      if (hasWaited) this.#connection.flush();
    });
  }

  #refund(reads: number): void {
    if (reads > 0) this.#limiter?.refund(reads, (this.bytes * reads) / this.#head.count);
  }

  #reply(): void {
    const { out, deferred } = this.#evaluation as Evaluation;
    this.#refund(deferred);
    const buffer = out.bytes;
    this.#connection.replies.raw(out.take());
    recycleReply(buffer);
    this.#replied();
  }

  #replied(): void {
    this.#sample?.answered();
    this.#connection.replied();
  }

  reject({ retryAfterMs, what }: Rejection): void {
    this.refused({ kind: 'overloaded', shortage: 'reads-waiting', retryAfterMs, what });
  }

  refused(refusal: Refusal): void {
    this.#leave();
    this.#refund(this.#head.count - (this.#evaluation?.executed ?? 0));
    this.#evaluation = undefined;
    const { replies } = this.#connection;
    const { request } = this.#head;
    if (refusal.kind === 'not-leader') this.#owner.writeNotLeader(replies, request, this.#replica);
    else writeBatchWait(replies, request, BatchStatus.overloaded, refusal.retryAfterMs, refusal.what);
    this.#replied();
  }

  /** Answers the batch without results, and lets the client retry it. */
  postpone(retryAfterMs: number, why: string): void {
    this.#leave();
    this.#refund(this.#head.count);
    writeBatchWait(this.#connection.replies, this.#head.request, BatchStatus.notNow, retryAfterMs, why);
    this.#replied();
  }

  expired(nowMs: number): boolean {
    if (nowMs < this.deadlineMs) return false;
    // The client has timed out; the reply only keeps the in-flight count correct.
    this.postpone(0, 'its deadline expired');
    return true;
  }
}
