import type { Writer } from '@flotilla/base';
import type { Proposal, ReadBatch, Refusal, Replica } from '@flotilla/host';
import {
  BatchStatus,
  beginResults,
  discardResults,
  endResults,
  entryCount,
  isAllowedOnFullDisk,
  stampEntry,
  writeBatchStatus,
  writeBatchWait,
} from '@flotilla/wire';
import type { Account } from '../admission/accounts.ts';
import type { Admission } from '../admission/admission.ts';
import type { LockClaim } from '../admission/lock-budget.ts';
import type { ProposedWrites } from '../admission/write-window.ts';
import type { AuditedDeletes } from '../auth/audited-deletes.ts';
import { type Denials, insertDenials } from '../auth/check-writes.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import type { ColdReads } from '../tiering/cold-reads.ts';
import { replaceResults } from '../tiering/failed-results.ts';
import type { Recalls } from '../tiering/recall.ts';
import type { AbsenceMarks } from '../transactions/absence-marks.ts';
import type { BlockedBatch } from '../transactions/intent-waits.ts';
import { markThrottled } from '../transactions/throttled-writes.ts';
import type { SampledBatch } from '../usage/request-sampler.ts';
import type { ClientConnection } from './client-connection.ts';
import { isKeepalive } from './keepalives.ts';

/** Receives the reply to a batch, or to a part of one. */
export type ReplyTarget = Pick<ClientConnection, 'replies' | 'replied'>;

/** Where a batch of writes has come from. */
export interface WriteOrigin {
  readonly connection: ClientConnection;
  readonly account: Account;
  readonly replica: DataReplica;
  readonly request: number;
  readonly timeLeftMs: number;
  readonly isOutsideWindow: boolean;
  /** False for a sole batch, and after a wait for intents. */
  readonly mayWait: boolean;
  readonly sample: SampledBatch | undefined;
}

/** What a batch holds of the leader's budgets until it has an outcome. */
export interface Claims {
  /** The keys that its range deletes may remove. */
  readonly rangeKeys: number;
  readonly locks: LockClaim;
}

/** What batches need from the service. */
export interface BatchOwner {
  now(): number;
  readonly logTime: () => number;
  readonly admission: Admission;
  readonly coldReads: ColdReads;
  readonly recalls: Recalls;
  readonly marks: AbsenceMarks;
  stampFor(replica: Replica): number;
  isSureToLead(replica: Replica): boolean;
  /** Runs work on the replica's state. Returns false if the replica has stopped, before or during it. */
  attempt(replica: Replica, work: () => void): boolean;
  writeNotLeader(out: Writer, request: number, replica: Replica): void;
  writeRefused(refusal: Refusal, account: Account, entry: Uint8Array): void;
  /** Called when a write batch has been answered. Releases its claims. */
  writeAnswered(arrivedAtMs: number, claims: Claims): void;
  readAnswered(arrivedAtMs: number): void;
  /** Called once for a batch of reads of this size, when it is first evaluated or is refused. */
  readLeft(bytes: number): void;
  /** Repeats the reads once the group's log time has reached `time`. */
  awaitLogTime(replica: DataReplica, batch: ReadBatch, time: number): void;
  /** Repeats the reads once one of their intents is resolved. Returns false if they may not wait. */
  holdReads(replica: DataReplica, batch: ReadBatch, blocked: Omit<BlockedBatch, 'repeat'>): boolean;
  /** The same for an applied entry, all commands of which have met an intent. */
  holdWrites(origin: WriteOrigin, entry: Uint8Array, proposedAtMs: number): boolean;
}

/** A proposal of a client's write batch. The entry is the client's bytes, without a copy. */
export class WriteBatch implements Proposal {
  readonly data: Uint8Array;
  readonly #owner: BatchOwner;
  readonly #target: ReplyTarget;
  readonly #origin: WriteOrigin;
  readonly #claims: Claims;
  readonly #denials: Denials | undefined;
  readonly #deletes: AuditedDeletes | undefined;
  /** The delays of the commands that the leader has throttled, by position. */
  readonly #throttled: ReadonlyMap<number, number> | undefined;
  readonly #part: ProposedWrites;
  #resultsAt = -1;

  constructor(
    owner: BatchOwner,
    origin: WriteOrigin,
    target: ReplyTarget,
    entry: Uint8Array,
    claims: Claims,
    part: ProposedWrites,
    denials?: Denials,
    deletes?: AuditedDeletes,
    throttled?: ReadonlyMap<number, number>,
  ) {
    this.#owner = owner;
    this.#origin = origin;
    this.#target = target;
    this.data = entry;
    this.#claims = claims;
    this.#denials = denials;
    this.#deletes = deletes;
    this.#throttled = throttled;
    this.#part = part;
  }

  spares(): boolean {
    return isAllowedOnFullDisk(this.data);
  }

  isKeepalive(): boolean {
    return isKeepalive(this.data);
  }

  prepare(): void {
    stampEntry(this.data, this.#owner.stampFor(this.#origin.replica));
  }

  out(): Writer {
    const { replies } = this.#target;
    this.#resultsAt = beginResults(replies, this.#origin.request);
    return replies;
  }

  applied(): void {
    const { replies } = this.#target;
    if (this.#isBlocked() && this.#owner.holdWrites(this.#origin, this.data, this.#part.sentAtMs)) {
      discardResults(replies, this.#resultsAt);
      this.#ended(true);
      return;
    }
    if (!this.#origin.replica.machine.wanted.isEmpty)
      replaceResults(replies, this.#owner.recalls.start(this.#origin.replica, this.#part.sentAtMs));
    this.#deletes?.applied(replies.bytes.subarray(this.#resultsAt + 4, replies.length));
    if (this.#throttled !== undefined) markThrottled(replies, this.#resultsAt + 4, this.#throttled);
    if (this.#denials !== undefined) insertDenials(replies, this.#resultsAt + 4, this.#denials);
    endResults(replies, this.#resultsAt);
    this.#replied(true);
  }

  refused(refusal: Refusal): void {
    this.#deletes?.refused();
    this.#owner.writeRefused(refusal, this.#origin.account, this.data);
    const { replies } = this.#target;
    if (refusal.kind === 'not-leader')
      this.#owner.writeNotLeader(replies, this.#origin.request, this.#origin.replica);
    else {
      const { retryAfterMs, what } = refusal;
      writeBatchWait(replies, this.#origin.request, BatchStatus.overloaded, retryAfterMs, what);
    }
    this.#replied();
  }

  lost(): void {
    this.#deletes?.lost();
    const { replies } = this.#target;
    // A state machine that stopped during this entry may have written a partial reply.
    if (this.#resultsAt >= 0) discardResults(replies, this.#resultsAt);
    writeBatchStatus(replies, this.#origin.request, BatchStatus.unknown);
    this.#replied();
  }

  /** Whether the entry is the client's whole batch, and only met intents. An audited command is not repeated. */
  #isBlocked(): boolean {
    const { length } = this.#origin.replica.machine.transactions.met;
    if (length === 0 || length < entryCount(this.data)) return false;
    return (
      this.#target === this.#origin.connection && this.#denials === undefined && this.#deletes === undefined
    );
  }

  #replied(isApplied = false): void {
    this.#ended(isApplied);
    this.#target.replied();
  }

  #ended(isApplied: boolean): void {
    this.#origin.sample?.answered();
    this.#owner.admission.endProposal(this.#origin.replica, this.#part, isApplied);
    this.#owner.writeAnswered(this.#part.sentAtMs, this.#claims);
  }
}
