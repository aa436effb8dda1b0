import { DecodeError, Reader, Writer } from '@flotilla/base';
import type { ReadBatch, Refusal } from '@flotilla/host';
import type { ColdHole } from '@flotilla/kv';
import {
  BatchStatus,
  beginResults,
  emptyRead,
  endResults,
  isKeyRead,
  type ReadHead,
  ReadLevel,
  readRead,
  Status,
  writeBatchWait,
  writeMalformed,
  writeWait,
} from '@flotilla/wire';
import { checkRead } from '../auth/check-requests.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import { replaceResults } from '../tiering/failed-results.ts';
import type { ClientConnection } from './client-connection.ts';
import type { BatchOwner } from './write-batch.ts';

/** Reads beyond this many result bytes are deferred to another batch, so that the reply fits in a frame. */
export const RESULT_BYTES_SOFT = 2_097_152;
/** Time limit for the scans of one batch. The remaining reads are deferred. */
const SLICE_MS = 8;
/**
 * The time limit also applies to gets after this many bytes of expired records, which add no result bytes.
 */
const EXPIRED_BYTES_UNTIMED = 4_194_304;
/** A batch in flight delays the later ones of its client, so it waits only briefly for cold values. */
const COLD_WAIT_MS = 100;

/** The results of an evaluation that have holes. */
interface ColdResults {
  readonly results: { readonly from: number; readonly to: number; readonly holes: readonly ColdHole[] }[];
  /** The offset of the length of all results. */
  readonly lengthAt: number;
  /** Other reads of the batch have their results, and must not wait. */
  isMixed: boolean;
}

/**
 * A client's batch of reads. It is decoded again at each evaluation, so a waiting batch costs only its
 * encoded bytes.
 */
export class ClientReadBatch implements ReadBatch {
  readonly #owner: BatchOwner;
  readonly #replica: DataReplica;
  readonly #connection: ClientConnection;
  readonly #head: ReadHead;
  readonly #body: Uint8Array;
  readonly #bodyAt: number;
  readonly #bytesMax: number;
  readonly #arrivedAt: number;
  readonly #deadline: number;
  #out: Writer | undefined;
  #cold: ColdResults | undefined;
  #leaderTime: number | undefined;
  /**
   * The time by which records count as expired. It never increases, so that records that expire while the batch
   * waits cannot delay it further.
   */
  #cutoff: number;
  /** The log time that the last evaluation anticipated; 0 if its results are valid now. */
  #awaited = 0;

  constructor(
    owner: BatchOwner,
    replica: DataReplica,
    connection: ClientConnection,
    request: {
      readonly head: ReadHead;
      readonly body: Uint8Array;
      readonly at: number;
      readonly bytesMax: number;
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
    this.#deadline = nowMs + request.head.timeLeftMs;
    this.#cutoff = request.head.level === ReadLevel.stale ? 0 : Number.POSITIVE_INFINITY;
  }

  setLeaderTime(time: number): void {
    this.#leaderTime = time;
  }

  evaluate(): void {
    this.#evaluate(this.#connection.isCrowded() ? 0 : this.#bytesMax);
  }

  /** Reads that exceed `bytesMax` or the time limit get a retryable status. */
  #evaluate(bytesMax: number): void {
    const out = new Writer(256);
    this.#out = out;
    this.#cold = undefined;
    this.#awaited = 0;
    this.#cutoff = Math.min(this.#cutoff, this.#leaderTime ?? this.#owner.logTime());
    const { machine } = this.#replica;
    try {
      const lengthAt = beginResults(out, this.#head.request);
      const from = new Reader(this.#body, this.#bodyAt);
      const read = emptyRead();
      const stopAt = this.#owner.now() + SLICE_MS;
      const timedFrom = machine.expiredBytesRead + EXPIRED_BYTES_UNTIMED;
      const expiry = { cutoff: this.#cutoff, awaited: 0 };
      const holes: ColdHole[] = [];
      const isStale = this.#head.level === ReadLevel.stale;
      const context = { clock: this.#owner.logTime, isStale, expiry, holes };
      let cold: ColdResults | undefined;
      let executed = 0;
      let isLate = false;
      for (let at = 0; at < this.#head.count; at++) {
        readRead(from, read);
        if (isLate || out.length > bytesMax) {
          writeWait(out, Status.notReady, 0);
          continue;
        }
        if (!checkRead(this.#connection, read, out)) continue;
        const resultAt = out.length;
        machine.read(read, out, context);
        executed++;
        if (holes.length > 0) {
          cold ??= { results: [], lengthAt, isMixed: false };
          cold.results.push({ from: resultAt, to: out.length, holes: holes.splice(0) });
        }
        // A full batch of ordinary gets finishes within the limit, so they skip the clock read.
        if (!isKeyRead(read.kind) || machine.expiredBytesRead >= timedFrom)
          isLate = this.#owner.now() >= stopAt;
      }
      from.expectEnd();
      if (this.#head.count > 0) this.#connection.vouch();
      endResults(out, lengthAt);
      this.#awaited = expiry.awaited;
      if (cold !== undefined) cold.isMixed = executed > cold.results.length;
      this.#cold = cold;
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      out.reset();
      writeMalformed(out, this.#head.request, cause.message);
    }
  }

  deliver(): void {
    if (this.#awaited > 0) {
      this.#out = undefined;
      this.#leaderTime = undefined;
      this.#owner.awaitLogTime(this.#replica, this, this.#awaited);
      return;
    }
    // All batches of a turn are evaluated before any is delivered, so together they may exceed the limit.
    if (this.#connection.isCrowded()) this.#evaluate(0);
    if (this.#out !== undefined && this.#cold !== undefined) this.#fill(this.#out, this.#cold);
    else this.#reply();
    // The wait for the object store is no sign of a busy store.
    this.#owner.readAnswered(this.#arrivedAt);
  }

  #fill(out: Writer, { results, lengthAt, isMixed }: ColdResults): void {
    const replica = this.#replica;
    // Only a leader knows that the stub of a stale read is current. Elsewhere the client is sent to the next replica.
    const isCurrent =
      this.#head.level !== ReadLevel.stale || (replica.isLeader && this.#owner.isSureToLead(replica));
    const reply = {
      out,
      results: results.map(({ holes }) => holes),
      waitMs: isMixed ? 0 : COLD_WAIT_MS,
      currentAtMs: isCurrent ? this.#arrivedAt : Number.NEGATIVE_INFINITY,
    };
    this.#owner.coldReads.fill(reply, (failures, hasWaited) => {
      const failed = results.flatMap(({ from, to }, at) => {
        const failure = failures[at];
        return failure === undefined ? [] : [{ from, to, failure }];
      });
      replaceResults(out, failed);
      endResults(out, lengthAt);
      if (hasWaited && this.#connection.isCrowded()) this.#evaluate(0);
      this.#reply();
      if (hasWaited) this.#connection.flush();
    });
  }

  #reply(): void {
    const { replies } = this.#connection;
    if (this.#out !== undefined) replies.raw(this.#out.bytes.subarray(0, this.#out.length));
    this.#connection.replied();
  }

  refused(refusal: Refusal): void {
    const { replies } = this.#connection;
    const { request } = this.#head;
    if (refusal.kind === 'not-leader') this.#owner.writeNotLeader(replies, request, this.#replica);
    else writeBatchWait(replies, request, BatchStatus.overloaded, refusal.retryAfterMs, refusal.what);
    this.#connection.replied();
  }

  expired(nowMs: number): boolean {
    if (nowMs < this.#deadline) return false;
    // The client has timed out; the reply only keeps the in-flight count correct.
    writeBatchWait(
      this.#connection.replies,
      this.#head.request,
      BatchStatus.notNow,
      0,
      'its deadline expired',
    );
    this.#connection.replied();
    return true;
  }
}
