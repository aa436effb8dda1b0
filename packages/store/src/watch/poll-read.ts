import { Writer } from '@flotilla/base';
import type { ReadBatch, Refusal, Replica } from '@flotilla/host';
import type { ColdHole, PollOutcome } from '@flotilla/kv';
import {
  BatchStatus,
  beginResults,
  type Confirmation,
  endResults,
  POLL_BYTES_MAX,
  waitDelays,
  withoutPreviousValues,
  writeBatchWait,
  writeConfirmation,
} from '@flotilla/wire';
import { writeChangedIndexes } from '@flotilla/wire/internal/open-polls';
import { checkPoll, checkWatch } from '../auth/check-requests.ts';
import type { ClientConnection } from '../rpc/client-connection.ts';
import type { ColdReads } from '../tiering/cold-reads.ts';
import type { ColdFailure } from '../tiering/value-cache.ts';
import { isHeartbeat, type OpenPoll } from './open-poll.ts';
import type { Subscription } from './subscription.ts';

/** How long a poll waits for the leader to confirm its leadership. */
const CONFIRM_MS = 3_000;
const WAITED_MS_MAX = 0xffff_ffff;

export interface PollOwner {
  readonly coldReads: ColdReads;
  writeNotLeader(out: Writer, request: number, replica: Replica): void;
  /** Which standing polls of the connection have nothing to report in the applied state. */
  confirmation(connection: ClientConnection): Confirmation;
  /** Whether the replica still leads in the term of these polls. */
  isLed(group: OpenPoll['group']): boolean;
  mayStayOpen(open: OpenPoll): boolean;
  /** Called after a reply with this many events that is not the last one. */
  staysOpen(open: OpenPoll, events: number): void;
  /** Called after the last reply, which had this many events. */
  ended(open: OpenPoll, events: number): void;
}

/**
 * Notes that the reply to a poll has been written. A poll does not count as in flight while it is open, so that it
 * cannot block writes or delay a shutdown.
 */
export function pollReplied(connection: ClientConnection): void {
  connection.inFlight++;
  connection.replied();
}

/**
 * Answers a poll by a linearizable read. A response without events therefore proves that there were none, which an
 * isolated leader could not know.
 */
export class PollRead implements ReadBatch {
  readonly #owner: PollOwner;
  readonly #open: OpenPoll;
  readonly #startedAt: number;
  #out = new Writer(256);
  #lengthAt = 0;
  #holes: ColdHole[] = [];
  #events = 0;
  /** Defined if the evaluated reply is not the last one. */
  #progress: PollOutcome | undefined;

  constructor(owner: PollOwner, open: OpenPoll, nowMs: number) {
    this.#owner = owner;
    this.#open = open;
    this.#startedAt = nowMs;
  }

  /** Only a write makes a poll frequent, and that counts as activity itself. */
  isKeepalive(): boolean {
    return true;
  }

  evaluate(): void {
    const { subscription } = this.#open;
    this.#out.reset();
    this.#holes = [];
    this.#events = 0;
    this.#progress = undefined;
    if (subscription === undefined) this.#readAll();
    else this.#readChanges(subscription);
  }

  get #waitedMs(): number {
    return Math.min(WAITED_MS_MAX, Math.floor(this.#startedAt - this.#open.arrivedAt));
  }

  #readAll(): void {
    const { connection, group, userId } = this.#open;
    const poll = this.#open.decode();
    const out = this.#out;
    if (!checkPoll(connection.access, poll, out)) return;
    this.#lengthAt = beginResults(out, poll.request);
    out.u32(this.#waitedMs);
    if (isHeartbeat(poll)) writeConfirmation(out, this.#owner.confirmation(connection));
    const bytesMax = connection.isCrowded() ? 0 : Math.min(poll.bytesMax, POLL_BYTES_MAX);
    this.#events = group.replica.machine.polls.read(poll, bytesMax, out, userId, this.#holes);
    endResults(out, this.#lengthAt);
  }

  #readChanges(subscription: Subscription): void {
    const { connection, group, request, userId } = this.#open;
    const out = this.#out;
    // A follower could serve the read, but its state may have changed without a mark in the subscription.
    if (!this.#owner.isLed(group)) {
      this.#owner.writeNotLeader(out, request, group.replica);
      return;
    }
    const { filter, changedIndexes } = subscription;
    if (!checkWatch(connection.access, request, filter, out)) return;
    this.#lengthAt = beginResults(out, request);
    const isLastAt = out.reserve(1);
    out.u32(this.#waitedMs);
    writeChangedIndexes(out, changedIndexes);
    const positions = changedIndexes.map((index) => subscription.positions.at(index));
    const bytesMax = connection.isCrowded() ? 0 : subscription.bytesLeft;
    const outcome = group.replica.machine.polls.readPositions(
      { filter, positions },
      bytesMax,
      out,
      userId,
      this.#holes,
    );
    const isComplete = outcome.revisions !== undefined && this.#holes.length === 0;
    const isLast = !isComplete || outcome.bytesLeft <= 0 || !this.#owner.mayStayOpen(this.#open);
    out.patchU8(isLastAt, Number(isLast));
    endResults(out, this.#lengthAt);
    this.#events = outcome.events;
    if (!isLast) this.#progress = outcome;
  }

  deliver(): void {
    const { connection } = this.#open;
    // All reads of a turn are evaluated before any is delivered, so together they may exceed the limit.
    if (connection.isCrowded()) this.evaluate();
    if (this.#holes.length === 0) this.#reply();
    else this.#fill();
  }

  #reply(): void {
    const { connection, subscription } = this.#open;
    connection.replies.raw(this.#out.bytes.subarray(0, this.#out.length));
    if (this.#progress?.revisions === undefined) {
      this.#end(this.#events);
      return;
    }
    subscription?.advance(this.#progress.revisions, this.#progress.bytesLeft);
    // Sending can close the connection, which ends only the polls that wait.
    this.#owner.staysOpen(this.#open, this.#events);
    pollReplied(connection);
  }

  /** Fetches the previous values that are cold. An event is sent without one that is lost, because no write can repair it. */
  #fill(): void {
    const { connection, request } = this.#open;
    const lost: { at: number; length: number }[] = [];
    const filled = (failure: ColdFailure | undefined): void => {
      if (failure !== undefined) {
        writeBatchWait(
          connection.replies,
          request,
          BatchStatus.overloaded,
          waitDelays.recalling,
          failure.why,
        );
        this.#end(0);
        return;
      }
      if (lost.length > 0) {
        this.#out = withoutPreviousValues(this.#out, lost);
        endResults(this.#out, this.#lengthAt);
      }
      this.#reply();
    };
    this.#owner.coldReads.fillWhole(
      connection,
      this.#out,
      this.#holes,
      this.#startedAt,
      filled,
      ({ at, value }) => lost.push({ at, length: value.length }),
    );
  }

  refused(refusal: Refusal): void {
    const { request, connection, group } = this.#open;
    const { replies } = connection;
    if (refusal.kind === 'not-leader') this.#owner.writeNotLeader(replies, request, group.replica);
    else writeBatchWait(replies, request, BatchStatus.overloaded, refusal.retryAfterMs, refusal.what);
    this.#end(0);
  }

  expired(nowMs: number): boolean {
    if (nowMs < this.#startedAt + CONFIRM_MS) return false;
    this.refused({ kind: 'not-leader' });
    return true;
  }

  #end(events: number): void {
    pollReplied(this.#open.connection);
    this.#owner.ended(this.#open, events);
  }
}
