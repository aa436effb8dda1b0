import {
  type BatchReply,
  BatchStatus,
  features,
  Op,
  type Result,
  Status,
  TransactionFailure,
  waitReasonOf,
} from '@flotilla/wire';
import { closedRoleOf } from '../connection/closure.ts';
import { type RetryReason, retryReasons, roleReasons } from '../failure.ts';
import { BY_KEY, type Operation, Phase, WriteOperation } from '../operations/operation.ts';
import { tuning } from '../options.ts';
import {
  coldDelayMs,
  conflictDelayMs,
  fullJitterMs,
  seekDelayMs,
  throttleDelayMs,
} from '../retry/backoff.ts';
import { isReachable } from '../routing/targets.ts';
import type { Batch, BatchOwner } from './batch.ts';
import { failExpired } from './collect.ts';
import type { DispatchContext } from './dispatch-context.ts';
import { failOverloaded, recordReply } from './overload.ts';

/** Retries of a write whose session is ahead of log time before later writes switch sessions. */
const SESSION_PAUSES_MAX = 3;

/**
 * Handles the reply to a batch: settles, reroutes or delays each operation.
 *
 * A rejection applies to one attempt only. After a lost attempt, the outcome of a write remains unknown until
 * the shard responds from its session row, even if later attempts are rejected.
 */
export class ReplyHandler implements BatchOwner {
  readonly #dispatcher: DispatchContext;

  constructor(dispatcher: DispatchContext) {
    this.#dispatcher = dispatcher;
  }

  onResult(batch: Batch, operation: Operation, result: Result): void {
    if (operation.phase === Phase.done) return;
    const dispatcher = this.#dispatcher;
    this.#endFallback(operation, result);
    switch (result.status) {
      case Status.wrongGroup:
      case Status.moved:
        // This attempt was definitely rejected, so it must no longer count as in flight.
        operation.phase = Phase.waiting;
        this.#redirect(batch, operation, result.gid, result.epoch);
        return;
      case Status.split:
        this.#split(batch, operation, result);
        return;
      case Status.notReady:
        this.#notReady(batch, operation, result.retryAfterMs);
        return;
      case Status.throttled:
        this.#throttled(batch, operation, result.retryAfterMs);
        return;
      case Status.tooManySessions:
        dispatcher.pause(
          operation,
          Math.max(result.retryAfterMs, this.#jitter(operation)),
          retryReasons.sessions,
        );
        return;
      case Status.sessionExpired:
        this.#sessionExpired(operation as WriteOperation);
        return;
      case Status.sessionTooOld:
        this.#sessionTooOld(operation as WriteOperation);
        return;
      case Status.badSession:
        this.#sessionAheadOfLogTime(operation as WriteOperation);
        dispatcher.pause(operation, tuning.staleRoute + this.#jitter(operation), retryReasons.badSession);
        return;
      case Status.belowFloor:
        (operation as WriteOperation).doubtful = true;
        dispatcher.fail(
          operation,
          'protocol',
          `shard ${operation.shard} discarded the result of a pending write: this is a bug, please report it`,
        );
        return;
      case Status.refused:
        operation.phase = Phase.waiting;
        dispatcher.fail(operation, 'refused', `shard ${operation.shard} refused the command: ${result.why}`);
        return;
      case Status.denied:
        operation.phase = Phase.waiting;
        if (batch.link.retriesDenial(result.why))
          dispatcher.pause(operation, tuning.deniedRetry, retryReasons.credentials);
        else dispatcher.fail(operation, 'denied', result.why);
        return;
      default:
        operation.result = result;
        dispatcher.settle(operation);
    }
  }

  onResults(batch: Batch): void {
    const { lane, link } = batch;
    this.#dispatcher.batchEnded(batch);
    this.#dispatcher.budget.succeed();
    const now = this.#now();
    recordReply(batch, now);
    lane.overloads = 0;
    lane.misses = 0;
    lane.search.end();
    lane.refused = undefined;
    // The refusal of a later batch can arrive first.
    if (now >= lane.pausedUntilMs || lane.retryReason?.kind !== 'overload') lane.retryReason = undefined;
    if (lane.needsLeader) lane.group.confirmLeader(link.storeId);
    else if (batch.isBehind) lane.skip(link.storeId, now, batch.backoffMs);
  }

  onRefusal(batch: Batch, reply: Exclude<BatchReply, { status: typeof BatchStatus.results }>): void {
    const dispatcher = this.#dispatcher;
    dispatcher.batchEnded(batch);
    switch (reply.status) {
      case BatchStatus.notLeader:
        batch.lane.congestion.reset();
        this.#notServing(batch, reply.leader, reply.address);
        this.#retry(batch.list, retryReasons.leaderless, true);
        return;
      case BatchStatus.noGroup:
        dispatcher.needConfig();
        this.#notServing(batch, '', '');
        this.#retry(batch.list, retryReasons.leaderless);
        return;
      case BatchStatus.unknown:
        this.#markInDoubt(batch.list);
        this.#notServing(batch, '', '');
        this.#retry(batch.list, retryReasons.unknown);
        return;
      case BatchStatus.overloaded:
        batch.lane.congestion.onCongestion(batch.lane.batchesInFlight);
        this.#overloaded(batch, reply.retryAfterMs, reply.why);
        return;
      case BatchStatus.expired:
        batch.lane.congestion.onCongestion(batch.lane.batchesInFlight);
        dispatcher.pauseLane(batch.lane, this.#jitterOf(0), overload('requests expire in its queue'));
        this.#retry(batch.list, overload('requests expire in its queue'));
        return;
      case BatchStatus.notNow:
        this.#notNow(batch, reply.retryAfterMs, reply.why);
        return;
      case BatchStatus.denied:
        for (const operation of batch.list)
          this.onResult(batch, operation, { status: Status.denied, why: reply.why });
        return;
      case BatchStatus.malformed:
        for (const operation of batch.list) {
          if (operation.phase === Phase.done) continue;
          operation.phase = Phase.waiting;
          const advice = 'client and store may be of different versions';
          dispatcher.fail(
            operation,
            'protocol',
            `a store could not decode the request: ${reply.why}; ${advice}`,
          );
        }
    }
  }

  onLost(batch: Batch, operations: readonly Operation[]): void {
    const { lane, link } = batch;
    this.#dispatcher.batchEnded(batch);
    lane.drain.reset();
    lane.probedLink = undefined;
    if (lane.needsLeader && (lane.group.leader === link.storeId || lane.group.leader === undefined)) {
      lane.group.forgetLeader();
      lane.group.replicaCursor++;
      lane.group.search.miss(this.#now());
    } else {
      lane.replicaCursor++;
    }
    this.#markInDoubt(operations);
    this.#retry(operations, retryReasons.lost);
  }

  #now(): number {
    return this.#dispatcher.ports.clock.monoMs();
  }

  #jitterOf(failures: number): number {
    return fullJitterMs(this.#dispatcher.ports.random, failures);
  }

  #jitter(operation: Operation): number {
    return this.#jitterOf(operation.pauses++);
  }

  #retry(operations: readonly Operation[], retryReason: RetryReason, keepFallback = false): void {
    for (const operation of operations) {
      if (operation.phase === Phase.done) continue;
      operation.retryReason = retryReason;
      if (!keepFallback) operation.fallback = undefined;
      this.#dispatcher.route(operation);
    }
  }

  #markInDoubt(operations: readonly Operation[]): void {
    for (const operation of operations) if (operation instanceof WriteOperation) operation.doubtful = true;
  }

  /** Ends an operation's fallback, whatever its result. If the target served the shard, the route is updated to it. */
  #endFallback(operation: Operation, result: Result): void {
    const { fallback, shard } = operation;
    if (fallback === undefined) return;
    operation.fallback = undefined;
    if (isServed(result)) this.#dispatcher.routes.patch(shard, fallback.gid, fallback.epoch);
  }

  #notReady(batch: Batch, operation: Operation, retryAfterMs: number): void {
    const dispatcher = this.#dispatcher;
    const reason = waitReasonOf(retryAfterMs);
    switch (reason) {
      case 'deferred':
        // The operations ahead of it have finished, so it retries immediately and keeps its position.
        batch.deferred++;
        operation.retryReason = retryReasons.crowded;
        dispatcher.route(operation);
        return;
      case 'restoring':
        this.#shardClosed(operation, retryAfterMs);
        return;
      case 'locked':
        this.#locked(batch, operation, retryAfterMs);
        return;
      case 'fetching':
        // Retry on the same store at first, because only that store will have the value.
        batch.isBehind ||= this.#noteWait(operation) >= tuning.coldWait;
        this.#cold(batch, operation, retryAfterMs);
        return;
      case 'recalling':
        batch.isBehind = true;
        this.#cold(batch, operation, retryAfterMs);
        return;
      case 'behind': {
        // A moving shard accepts no writes until it arrives, so the first delays are short.
        batch.isBehind = true;
        const elapsedMs = this.#noteWait(operation);
        const seekMs = elapsedMs < tuning.arrival ? 0 : seekDelayMs(dispatcher.ports.random, elapsedMs);
        this.#awaitReplica(batch, operation, Math.max(retryAfterMs, seekMs), retryReasons.notReady);
        return;
      }
      default:
        reason satisfies never;
    }
  }

  #shardClosed(operation: Operation, retryAfterMs: number): void {
    const dispatcher = this.#dispatcher;
    const role = closedRoleOf(dispatcher.routes.config);
    const why = role === undefined ? retryReasons.restoring : roleReasons[role];
    if (role === undefined || (operation.waitsWhileClosed && !dispatcher.closure.isFinal)) {
      dispatcher.pause(operation, retryAfterMs + this.#jitter(operation), why);
      return;
    }
    operation.phase = Phase.waiting;
    operation.retryReason = why;
    dispatcher.fail(operation, 'cluster-closed', why.text);
  }

  /** Delays an operation for which the replica lacks a shard or a value. */
  #awaitReplica(batch: Batch, operation: Operation, delayMs: number, retryReason: RetryReason): void {
    batch.backoffMs = Math.max(batch.backoffMs, delayMs);
    this.#dispatcher.pause(operation, delayMs, retryReason);
  }

  /** Returns the time since the operation first waited for a shard or a cold value. */
  #noteWait(operation: Operation): number {
    const now = this.#now();
    if (operation.arrivingSinceMs < 0) operation.arrivingSinceMs = now;
    return now - operation.arrivingSinceMs;
  }

  #throttled(batch: Batch, operation: Operation, retryAfterMs: number): void {
    const dispatcher = this.#dispatcher;
    // Stores advise the delay of a lock only if a reservation has refused the command.
    if (waitReasonOf(retryAfterMs) !== 'locked') {
      const delayMs = throttleDelayMs(dispatcher.ports.random, retryAfterMs, operation.pauses++);
      dispatcher.pause(operation, delayMs, retryReasons.throttled);
    } else if (operation instanceof WriteOperation && operation.yieldsToReservations()) {
      operation.result = { status: Status.throttled, retryAfterMs };
      dispatcher.settle(operation);
    } else {
      this.#locked(batch, operation, retryAfterMs);
    }
  }

  #locked({ lane, operationsInFlight }: Batch, operation: Operation, retryAfterMs: number): void {
    const dispatcher = this.#dispatcher;
    if (operation instanceof WriteOperation && operation.yieldsToLocks()) {
      operation.result = { status: Status.notReady, retryAfterMs };
      dispatcher.settle(operation);
      return;
    }
    const waits = operation.lockWaits++;
    const isPrepare = operation instanceof WriteOperation && operation.op === Op.prepare;
    const mayWait = waits === 0 && !isPrepare && operationsInFlight <= tuning.busyLane;
    if (mayWait && dispatcher.resendBlocked(operation, lane)) return;
    // The backoff stays short: the operation that has waited longest is next, and the others wait for it.
    const delayMs = retryAfterMs + conflictDelayMs(dispatcher.ports.random, waits);
    dispatcher.pause(operation, delayMs, retryReasons.locked);
  }

  /**
   * Schedules the retry of an operation that has met a cold value. An outage of the object store can be long, so a
   * write must not keep its sequence number, which would hold back the floor. Giving it up is safe only if the shard
   * has recorded the wait: no copy of any earlier attempt can then execute.
   */
  #cold(batch: Batch, operation: Operation, retryAfterMs: number): void {
    const elapsedMs = this.#noteWait(operation);
    const dispatcher = this.#dispatcher;
    if (operation instanceof WriteOperation) {
      // The cached config does not show tiering yet.
      if (batch.format < features.recordedColdWaits) dispatcher.needConfig();
      else if (operation.session === undefined) {
        // The number belongs to a transaction, which starts a new attempt.
        operation.result = { status: Status.notReady, retryAfterMs };
        dispatcher.settle(operation);
        return;
      } else {
        operation.doubtful = false;
        dispatcher.forgetSession(operation);
      }
    }
    const delayMs = coldDelayMs(dispatcher.ports.random, retryAfterMs, elapsedMs);
    this.#awaitReplica(batch, operation, delayMs, retryReasons.cold);
  }

  /**
   * Reroutes an operation whose shard has split. Both halves inherit the session rows, so a write keeps its sequence
   * number.
   */
  #split(batch: Batch, operation: Operation, result: Extract<Result, { status: typeof Status.split }>): void {
    const dispatcher = this.#dispatcher;
    dispatcher.routes.split(operation, batch.lane.group.gid, result.epoch, result.division);
    if (operation.isKeyed) {
      operation.shard = BY_KEY;
      operation.retryReason = retryReasons.moved;
      dispatcher.route(operation);
      return;
    }
    if (operation instanceof WriteOperation) operation.session?.share(operation.seq, 2);
    operation.result = result;
    dispatcher.settle(operation);
  }

  #redirect(batch: Batch, operation: Operation, gid: number, epoch: number): void {
    const dispatcher = this.#dispatcher;
    const { routes } = dispatcher;
    operation.arrivingSinceMs = -1;
    routes.patch(operation.shard, gid, epoch);
    const owner = routes.owner[operation.shard] as number;
    const learned = owner !== batch.lane.group.gid || routes.epoch[operation.shard] !== operation.epoch;
    operation.retryReason = retryReasons.moved;
    if (learned && operation.redirects < tuning.redirectsMax) {
      operation.redirects++;
      dispatcher.route(operation);
      return;
    }
    batch.isBehind = true;
    dispatcher.needConfig();
    this.#awaitReplica(batch, operation, tuning.staleRoute + this.#jitter(operation), retryReasons.moved);
  }

  /**
   * Retries a write whose session is too new.
   *
   * The session was issued by a clock ahead of the shard's log time, possibly by hours, so after a few
   * attempts later writes switch sessions. This write must keep its sequence number, because the rejection is
   * temporary. Otherwise:
   *
   * 1. Sequence number 7 is rejected, resent as number 1 of a new session, and executed.
   * 2. Log time reaches the old session, and a delayed copy of number 7 executes as well.
   */
  #sessionAheadOfLogTime(operation: WriteOperation): void {
    // Any write may abandon the session, after which no later write raises the floor above this one.
    operation.doubtful = true;
    if (operation.session !== undefined && operation.sessionPauses++ >= SESSION_PAUSES_MAX)
      operation.session.isRefused = true;
  }

  /** No attempt has executed, and none can. The write or its transaction continues in another session. */
  #sessionTooOld(operation: WriteOperation): void {
    operation.doubtful = false;
    if (operation.session !== undefined) {
      this.#sessionExpired(operation);
      return;
    }
    const reason = TransactionFailure.sessionExpired;
    operation.result = { status: Status.transactionFailed, reason, shard: 0, index: 0, number: 0 };
    this.#dispatcher.settle(operation);
  }

  #sessionExpired(operation: WriteOperation): void {
    const session = operation.session;
    if (session !== undefined) session.expired = true;
    if (operation.doubtful) {
      failExpired(this.#dispatcher, operation);
      return;
    }
    this.#dispatcher.forgetSession(operation);
    operation.retryReason = retryReasons.noSession;
    this.#dispatcher.route(operation);
  }

  /**
   * Handles a store that does not lead the group. Follows a leader hint immediately, or tries the next replica.
   * After a full round of misses the lane backs off to allow for an election. Hints count as misses, so two stores
   * that point to each other cannot cause a busy loop.
   */
  #notServing(batch: Batch, leader: string, address: string): void {
    batch.lane.probedLink = undefined;
    const { lane, link } = batch;
    const { links, ports } = this.#dispatcher;
    lane.drain.reset();
    const now = this.#now();
    lane.refused = { firstMs: lane.refused?.firstMs ?? now, lastMs: now };
    if (!lane.needsLeader) {
      lane.skip(link.storeId, now, now - batch.sentAtMs);
      lane.misses++;
      const searchMs = lane.search.miss(now);
      if (lane.misses < lane.group.readers.length) return;
      lane.misses = 0;
      this.#dispatcher.pauseLane(lane, seekDelayMs(ports.random, searchMs), retryReasons.leaderless);
      return;
    }
    const group = lane.group;
    lane.retryReason = retryReasons.leaderless;
    // Stale reply: another reply has already named a different leader.
    if (group.leader !== undefined && group.leader !== link.storeId) return;
    group.forgetLeader();
    const searchMs = group.search.miss(now);
    group.misses++;
    if (leader !== '' && leader !== link.storeId) {
      links.learn(leader, address);
      if (isReachable(links, leader, now)) group.leader = leader;
      if (group.leader === undefined || links.of(leader)?.lastEnd !== undefined)
        lane.retryReason = retryReasons.leaderUnreachable;
    }
    if (group.leader === undefined) group.replicaCursor++;
    if (group.misses < Math.max(2, group.replicas.length)) return;
    group.misses = 0;
    const delay = seekDelayMs(ports.random, searchMs);
    const { retryReason } = lane;
    for (const other of group.lanes.values()) {
      if (other.needsLeader) this.#dispatcher.pauseLane(other, delay, retryReason);
    }
  }

  #overloaded(batch: Batch, retryAfterMs: number, why: string): void {
    const dispatcher = this.#dispatcher;
    const retryReason = overload(why);
    const now = this.#now();
    const problem = `group ${batch.lane.group.gid} on store ${batch.link.storeId} is overloaded: ${why}`;
    for (const operation of batch.list)
      if (operation.deadlineMs <= now + retryAfterMs)
        failOverloaded(dispatcher, operation, problem, retryAfterMs);
    if (batch.list.every(({ phase }) => phase === Phase.done)) return;
    if (!dispatcher.budget.take(now)) {
      for (const operation of batch.list)
        failOverloaded(dispatcher, operation, `${problem}; the retry budget is exhausted`, retryAfterMs);
      return;
    }
    batch.lane.overloads++;
    const delay = Math.max(retryAfterMs, this.#jitterOf(batch.lane.overloads - 1));
    batch.lane.skip(batch.link.storeId, now, delay);
    dispatcher.pauseLane(batch.lane, delay, retryReason);
    this.#retry(batch.list, retryReason);
  }

  #notNow(batch: Batch, retryAfterMs: number, why: string): void {
    const { lane } = batch;
    const retryReason = overload(why);
    lane.misses++;
    const now = this.#now();
    lane.skip(batch.link.storeId, now, now - batch.sentAtMs);
    if (lane.needsLeader || lane.misses >= lane.group.readers.length) {
      const delay = Math.max(retryAfterMs, this.#jitterOf(Math.min(6, lane.misses)));
      this.#dispatcher.pauseLane(lane, delay, retryReason);
      if (!lane.needsLeader) lane.misses = 0;
    }
    this.#retry(batch.list, retryReason);
  }
}

/** Whether the status proves that the group serves the shard. */
function isServed({ status }: Result): boolean {
  return (
    status !== Status.wrongGroup &&
    status !== Status.moved &&
    status !== Status.notReady &&
    status !== Status.notMerged &&
    status !== Status.denied &&
    status !== Status.refused
  );
}

function overload(text: string): RetryReason {
  return { kind: 'overload', text };
}
