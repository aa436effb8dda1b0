import type { Writer } from '@flotilla/base';
import type { Proposal, ReadBatch, Refusal, Replica } from '@flotilla/host';
import {
  BatchStatus,
  beginResults,
  discardResults,
  endResults,
  isAllowedOnFullDisk,
  stampEntry,
  writeBatchStatus,
  writeBatchWait,
} from '@flotilla/wire';
import type { Account } from '../admission/accounts.ts';
import type { Admission } from '../admission/admission.ts';
import type { ProposedWrites } from '../admission/write-window.ts';
import type { AuditedDeletes } from '../auth/audited-deletes.ts';
import { type Denials, insertDenials } from '../auth/check-writes.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import type { ColdReads } from '../tiering/cold-reads.ts';
import { replaceResults } from '../tiering/failed-results.ts';
import type { Recalls } from '../tiering/recall.ts';
import type { ClientConnection } from './client-connection.ts';
import { isKeepalive } from './keepalives.ts';

/** Receives the reply to a batch, or to a part of one. */
export type ReplyTarget = Pick<ClientConnection, 'replies' | 'replied'>;

/** What batches need from the service. */
export interface BatchOwner {
  now(): number;
  readonly logTime: () => number;
  readonly admission: Admission;
  readonly coldReads: ColdReads;
  readonly recalls: Recalls;
  stampFor(replica: Replica): number;
  isSureToLead(replica: Replica): boolean;
  /** Runs work on the replica's state. Returns false if the replica has stopped, before or during it. */
  attempt(replica: Replica, work: () => void): boolean;
  writeNotLeader(out: Writer, request: number, replica: Replica): void;
  writeRefused(refusal: Refusal, account: Account, entry: Uint8Array): void;
  /** Called when a write batch has been answered. Releases the keys reserved for its range deletes. */
  writeAnswered(arrivedAtMs: number, rangeKeys: number): void;
  readAnswered(arrivedAtMs: number): void;
  /** Repeats the reads once the group's log time has reached `time`. */
  awaitLogTime(replica: DataReplica, batch: ReadBatch, time: number): void;
}

/** A proposal of a client's write batch. The entry is the client's bytes, without a copy. */
export class WriteBatch implements Proposal {
  readonly data: Uint8Array;
  readonly #owner: BatchOwner;
  readonly #replica: DataReplica;
  readonly #target: ReplyTarget;
  readonly #request: number;
  readonly #rangeKeys: number;
  readonly #denials: Denials | undefined;
  readonly #deletes: AuditedDeletes | undefined;
  readonly #part: ProposedWrites;
  readonly #account: Account;
  #resultsAt = -1;

  constructor(
    owner: BatchOwner,
    replica: DataReplica,
    target: ReplyTarget,
    request: number,
    entry: Uint8Array,
    rangeKeys: number,
    part: ProposedWrites,
    account: Account,
    denials?: Denials,
    deletes?: AuditedDeletes,
  ) {
    this.#owner = owner;
    this.#replica = replica;
    this.#target = target;
    this.#request = request;
    this.data = entry;
    this.#rangeKeys = rangeKeys;
    this.#denials = denials;
    this.#deletes = deletes;
    this.#part = part;
    this.#account = account;
  }

  spares(): boolean {
    return isAllowedOnFullDisk(this.data);
  }

  isKeepalive(): boolean {
    return isKeepalive(this.data);
  }

  prepare(): void {
    stampEntry(this.data, this.#owner.stampFor(this.#replica));
  }

  out(): Writer {
    const { replies } = this.#target;
    this.#resultsAt = beginResults(replies, this.#request);
    return replies;
  }

  applied(): void {
    const { replies } = this.#target;
    if (!this.#replica.machine.wanted.isEmpty)
      replaceResults(replies, this.#owner.recalls.start(this.#replica, this.#part.sentAtMs));
    this.#deletes?.applied(replies.bytes.subarray(this.#resultsAt + 4, replies.length));
    if (this.#denials !== undefined) insertDenials(replies, this.#resultsAt + 4, this.#denials);
    endResults(replies, this.#resultsAt);
    this.#replied(true);
  }

  refused(refusal: Refusal): void {
    this.#deletes?.refused();
    this.#owner.writeRefused(refusal, this.#account, this.data);
    const { replies } = this.#target;
    if (refusal.kind === 'not-leader') this.#owner.writeNotLeader(replies, this.#request, this.#replica);
    else {
      const { retryAfterMs, what } = refusal;
      writeBatchWait(replies, this.#request, BatchStatus.overloaded, retryAfterMs, what);
    }
    this.#replied();
  }

  lost(): void {
    this.#deletes?.lost();
    const { replies } = this.#target;
    // A state machine that stopped during this entry may have written a partial reply.
    if (this.#resultsAt >= 0) discardResults(replies, this.#resultsAt);
    writeBatchStatus(replies, this.#request, BatchStatus.unknown);
    this.#replied();
  }

  #replied(isApplied = false): void {
    this.#owner.admission.endProposal(this.#replica, this.#part, isApplied);
    this.#owner.writeAnswered(this.#part.sentAtMs, this.#rangeKeys);
    this.#target.replied();
  }
}
