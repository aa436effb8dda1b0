import { Reader, usableMs, type Writer } from '@flotilla/base';
import { hostTuning, type ReadBatch, type Refusal, type Replica } from '@flotilla/host';
import { prepareBatch } from '@flotilla/kv';
import type { TimerId } from '@flotilla/ports';
import {
  BatchStatus,
  entryCount,
  FrameKind,
  isSupportedFormat,
  limits,
  type ReadHead,
  ReadLevel,
  readReadHead,
  readWriteHead,
  WRITE_HEAD_BYTES,
  writeBatchWait,
  writeMalformed,
} from '@flotilla/wire';
import { pinId } from '@flotilla/wire/internal/read-snapshots';
import type { Account } from '../admission/accounts.ts';
import type { Admission } from '../admission/admission.ts';
import { type LockBudget, LockClaim } from '../admission/lock-budget.ts';
import { COMMAND_WEIGHT, type Rejection } from '../admission/request.ts';
import { AuditedDeletes } from '../auth/audited-deletes.ts';
import { checkRedirect } from '../auth/check-requests.ts';
import { checkWrites } from '../auth/check-writes.ts';
import { repeatReads, type WaitingReads } from '../expiry/waiting-reads.ts';
import type { WriteThrottle } from '../moves/throttle/write-throttle.ts';
import type { FeatureContext } from '../node/context.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import type { MemoryLimit } from '../node/memory-bound.ts';
import type { PinRegistry } from '../read-snapshots/pin-registry.ts';
import type { ColdReads } from '../tiering/cold-reads.ts';
import type { Recalls } from '../tiering/recall.ts';
import { AbsenceMarks } from '../transactions/absence-marks.ts';
import type { BlockedBatch, IntentWaits } from '../transactions/intent-waits.ts';
import type { RequestSampler } from '../usage/request-sampler.ts';
import type { ClientConnection } from './client-connection.ts';
import { outlineOf, QueuedWrites } from './queued-writes.ts';
import { RangeDeletes } from './range-deletes.ts';
import { ClientReadBatch, RESULT_BYTES_SOFT } from './read-batch.ts';
import { ServiceStats } from './service-stats.ts';
import {
  type BatchOwner,
  type Claims,
  type ReplyTarget,
  WriteBatch,
  type WriteOrigin,
} from './write-batch.ts';

/** The memory of a waiting batch of reads, besides its bytes. */
const READ_BATCH_BYTES = 512;
const TOO_MANY_READS: Rejection = {
  reason: 'queue-full',
  retryAfterMs: 50,
  what: 'too many reads are waiting',
};

/** Sees each admitted batch. */
interface BatchObserver {
  onWrites(entry: Uint8Array): void;
  /** The reads start at `at`. */
  onReads(body: Uint8Array, at: number): void;
}

export interface ServiceOptions extends FeatureContext {
  readonly logTime: () => number;
  readonly admission: Admission;
  readonly lockBudget: LockBudget;
  readonly observer: BatchObserver;
  readonly requests: RequestSampler;
  /** Completes the feed commands of a batch with what only the leader knows. */
  readonly stampFeeds: (connection: ClientConnection, replica: DataReplica, entry: Uint8Array) => Uint8Array;
  readonly throttle: WriteThrottle;
  readonly waitingReads: WaitingReads;
  readonly intentWaits: IntentWaits;
  readonly coldReads: ColdReads;
  readonly recalls: Recalls;
  readonly pins: PinRegistry;
  /** The count before any doubling. */
  readonly shardCount: () => number;
  /** The count when the open doubling, if any, has ended. */
  readonly knownShards: () => number;
}

function weightOf(entry: Uint8Array): number {
  return entry.length + COMMAND_WEIGHT * entryCount(entry);
}

function refund({ user }: Account, entry: Uint8Array): void {
  user.limiter?.refund(entryCount(entry), entry.length);
}

/** A client waits after `notNow` without spending its retry budget, so a rate limit slows it down and fails no call. */
function reject(
  { reason, retryAfterMs, what }: Rejection,
  request: number,
  timeLeftMs: number,
  target: ReplyTarget,
): void {
  const status =
    reason === 'rate-limit' && retryAfterMs < timeLeftMs ? BatchStatus.notNow : BatchStatus.overloaded;
  writeBatchWait(target.replies, request, status, retryAfterMs, what);
  target.replied();
}

/** Serves the reads and writes of clients: validates their batches and passes them to the host as `Admission` allows. */
export class RpcService implements BatchOwner {
  readonly stats: ServiceStats = new ServiceStats();
  readonly logTime: () => number;
  readonly coldReads: ColdReads;
  readonly recalls: Recalls;
  readonly admission: Admission;
  readonly marks: AbsenceMarks;
  readonly #options: ServiceOptions;
  readonly #rangeDeletes = new RangeDeletes();
  /** The batches of reads that wait for a quorum, for apply or for the disk. */
  #readBytes = 0;
  readonly #readLimit: MemoryLimit;

  constructor(options: ServiceOptions) {
    this.#options = options;
    this.coldReads = options.coldReads;
    this.recalls = options.recalls;
    this.logTime = options.logTime;
    this.admission = options.admission;
    this.marks = new AbsenceMarks(options.ports.random.fork('absence marks'));
    this.#readLimit = options.memory.limit('reads', () => this.#readBytes);
    options.clients.onClosed((connection) => this.admission.accounts.close(connection));
    for (const kind of [FrameKind.write, FrameKind.blockedWrite, FrameKind.soleWrite])
      options.clients.serve(kind, (connection, body) => this.#write(connection, body, kind));
    for (const kind of [FrameKind.read, FrameKind.blockedRead, FrameKind.soleRead, FrameKind.pinnedRead])
      options.clients.serve(kind, (connection, body) => this.#read(connection, body, kind));
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    const lockBytes = this.#options.lockBudget.claimedBytes;
    return { rangeDeleteKeys: this.#rangeDeletes.keys, readBytes: this.#readBytes, lockBytes };
  }

  now(): number {
    return this.#options.now();
  }

  stampFor(replica: Replica): number {
    return this.#options.stampFor(replica);
  }

  writeNotLeader(out: Writer, request: number, replica: Replica): void {
    this.#options.clients.writeNotLeader(out, request, replica);
  }

  writeRefused(refusal: Refusal, account: Account, entry: Uint8Array): void {
    refund(account, entry);
    this.stats.writeRefused(refusal);
  }

  writeAnswered(arrivedAtMs: number, { rangeKeys, locks }: Claims): void {
    locks.release();
    this.#rangeDeletes.keys -= rangeKeys;
    this.#options.host.background.recordRequest(arrivedAtMs);
  }

  readAnswered(arrivedAtMs: number): void {
    this.stats.readAnswered(arrivedAtMs, this.#options.now);
    this.#options.host.background.recordRequest(arrivedAtMs);
  }

  readLeft(bytes: number): void {
    this.#readBytes -= READ_BATCH_BYTES + bytes;
  }

  isSureToLead(replica: Replica): boolean {
    return this.#options.host.isSureToLead(replica);
  }

  attempt(replica: Replica, work: () => void): boolean {
    const { host } = this.#options;
    if (host.replica(replica.group.gid) !== replica) return false;
    host.attempt(replica, work);
    return replica.broken === undefined;
  }

  awaitLogTime(replica: DataReplica, batch: ReadBatch, time: number): void {
    this.#options.waitingReads.add(replica, batch, time);
  }

  holdReads(replica: DataReplica, batch: ReadBatch, blocked: Omit<BlockedBatch, 'repeat'>): boolean {
    const repeat = (): void => repeatReads(this.#options, replica, batch);
    return this.#options.intentWaits.add(replica, { ...blocked, repeat });
  }

  holdWrites(origin: WriteOrigin, entry: Uint8Array, proposedAtMs: number): boolean {
    const { connection, replica, isOutsideWindow, mayWait } = origin;
    if (!mayWait) return false;
    const deadlineMs = proposedAtMs + origin.timeLeftMs;
    const repeat = (): void => {
      const timeLeftMs = Math.max(0, deadlineMs - this.now());
      // A proposal is stamped in place, and the log still refers to the first one.
      if (this.#leads(replica))
        this.#submit({ ...origin, timeLeftMs, mayWait: false }, Uint8Array.from(entry));
      else this.#redirect(replica, origin.request, connection);
    };
    const blocked = { connection, isOutsideWindow, bytes: entry.length, deadlineMs, repeat };
    return this.#options.intentWaits.add(replica, { ...blocked, intents: replica.machine.transactions.met });
  }

  #leads(replica: Replica): boolean {
    const isRunning =
      this.#options.host.replica(replica.group.gid) === replica && replica.broken === undefined;
    return isRunning && replica.isLeader;
  }

  #write(connection: ClientConnection, body: Uint8Array, kind: FrameKind): void {
    const { request, gid, timeLeftMs } = readWriteHead(new Reader(body));
    connection.inFlight++;
    // Even if the batch is rejected: a client that sends large batches while finding the leader is
    // legitimate.
    if (this.#options.host.replica(gid) !== undefined) connection.vouch();
    const replica = this.#options.clients.admit(connection, request, gid, timeLeftMs);
    if (typeof replica === 'string') {
      this.stats.refused[replica]++;
      return;
    }
    if (!replica.isLeader) {
      if (checkRedirect(connection, request, 'write')) this.#redirect(replica, request, connection);
      return;
    }
    const { admission } = this;
    const account = admission.accounts.open(connection);
    const entry = body.subarray(WRITE_HEAD_BYTES);
    const urgency = (account.user.limiter && outlineOf(entry)?.urgency) ?? 'normal';
    const overRate = admission.checkRate(account, entryCount(entry), entry.length, urgency);
    if (overRate !== undefined) {
      this.stats.refused[overRate.reason]++;
      reject(overRate, request, timeLeftMs, connection);
      return;
    }
    const isOutsideWindow = kind === FrameKind.blockedWrite;
    const mayWait = kind !== FrameKind.soleWrite;
    const sample = this.#options.requests.choose();
    this.#submit(
      { connection, account, replica, request, timeLeftMs, isOutsideWindow, mayWait, sample },
      entry,
    );
  }

  #submit(origin: WriteOrigin, entry: Uint8Array): void {
    const { connection, account, replica } = origin;
    const { admission } = this;
    const isDivided = this.#options.failpoints?.take('writes-divided') === true;
    if (!isDivided && admission.mayPropose(replica, account, weightOf(entry)))
      this.#propose(origin, entry, connection);
    else this.#queue(origin, entry, isDivided ? 1 : limits.batchCommands);
  }

  #redirect(replica: Replica, request: number, target: ReplyTarget): void {
    this.stats.refused['not-leader']++;
    this.writeNotLeader(target.replies, request, replica);
    target.replied();
  }

  #queue(origin: WriteOrigin, entry: Uint8Array, partCommandsMax: number): void {
    const { connection, replica, request, timeLeftMs } = origin;
    const outline = outlineOf(entry);
    if (outline === undefined) {
      // Validation tells the client what is malformed.
      this.#propose(origin, entry, connection);
      return;
    }
    const writes = new QueuedWrites({
      ...origin,
      ...outline,
      entry,
      partCommandsMax,
      deadlineMs: this.now() + usableMs(timeLeftMs),
      propose: (part, target) => {
        if (this.#leads(replica)) this.#propose(origin, part, target);
        else {
          refund(origin.account, part);
          this.#redirect(replica, request, target);
        }
      },
      reject: (rejection, target) => {
        this.stats.refused[rejection.reason]++;
        reject(rejection, request, timeLeftMs, target);
      },
    });
    this.admission.queueWrites(replica, writes);
  }

  #propose(origin: WriteOrigin, batch: Uint8Array, target: ReplyTarget): void {
    const { connection, account, replica, request } = origin;
    const checked = checkWrites(connection, request, batch, target.replies);
    if (checked === undefined) {
      target.replied();
      return;
    }
    const { denials } = checked;
    const entry = checked.hasFeedCommands
      ? this.#options.stampFeeds(connection, replica, checked.entry)
      : checked.entry;
    const group = replica.machine;
    if (isSupportedFormat(entry[0]) && entry[0] > group.format) {
      // The config is ahead of a group until its leader has proposed the upgrade entry.
      const why = `the group has not switched to format ${entry[0]} yet`;
      refund(account, batch);
      writeBatchWait(target.replies, request, BatchStatus.notNow, 50, why);
      target.replied();
      return;
    }
    const { shardCount, knownShards, hasher } = this.#options;
    const placement = { shardCount: shardCount(), knownShards: knownShards(), hasher, layout: group.layout };
    const ranges = this.#rangeDeletes;
    const keysBefore = ranges.keys;
    let deletes: AuditedDeletes | undefined;
    let throttled: Map<number, number> | undefined;
    const locks = new LockClaim(this.#options.lockBudget, replica);
    const malformed = prepareBatch(
      entry,
      0,
      placement,
      {
        admits: this.#options.throttle.admitsFor(replica.group.gid),
        admitsRange: (shard, keysMax) => ranges.admit(group, shard, keysMax),
        onRangeDelete: (command, position) => {
          deletes ??= new AuditedDeletes();
          deletes.add(connection.access, command, position);
        },
        onWrite: (key) => this.marks.onWrite(key),
        onTransaction: (command) => this.marks.onTransaction(replica, command),
        locks,
        onThrottled: (position, delayMs) => {
          throttled ??= new Map();
          throttled.set(position, delayMs);
        },
        reservations: { gate: group.reservations, now: this.logTime },
      },
      group.format,
    );
    if (malformed !== undefined) {
      ranges.keys = keysBefore;
      locks.release();
      deletes?.refused();
      writeMalformed(target.replies, request, malformed);
      target.replied();
      return;
    }
    this.stats.writes += entryCount(entry);
    this.#options.observer.onWrites(checked.entry);
    origin.sample?.onWrites(checked.entry);
    const claims = { rangeKeys: ranges.keys - keysBefore, locks };
    const part = this.admission.beginProposal(replica, account, weightOf(entry));
    this.#options.host.propose(
      replica,
      new WriteBatch(this, origin, target, entry, claims, part, denials, deletes, throttled),
    );
  }

  #read(connection: ClientConnection, body: Uint8Array, kind: FrameKind): void {
    const isPinned = kind === FrameKind.pinnedRead;
    const from = new Reader(body);
    const head = readReadHead(from);
    const pinned = isPinned
      ? this.#options.pins.readerOf({ gid: head.gid, userId: connection.access.userId, id: pinId.read(from) })
      : undefined;
    connection.inFlight++;
    const replica = this.#options.clients.admit(connection, head.request, head.gid, head.timeLeftMs);
    if (typeof replica === 'string') return;
    if (head.count > limits.batchCommands) {
      const why = `a batch of ${head.count} reads (limit ${limits.batchCommands})`;
      writeMalformed(connection.replies, head.request, why);
      connection.replied();
      return;
    }
    const isServedHere = replica.isLeader || isPinned || head.level !== ReadLevel.linearizable;
    if (!isServedHere && !checkRedirect(connection, head.request, 'read')) return;
    const account = this.admission.accounts.open(connection);
    const limiter = isServedHere ? account.user.limiter : undefined;
    const overRate = isServedHere
      ? this.admission.checkRate(account, head.count, body.length, 'normal')
      : undefined;
    if (overRate !== undefined) {
      reject(overRate, head.request, head.timeLeftMs, connection);
      return;
    }
    this.stats.reads += head.count;
    this.#options.observer.onReads(body, from.at);
    const sample = isServedHere ? this.#options.requests.choose() : undefined;
    sample?.onReads(body, from.at);
    const now = this.#options.now();
    const bytesMax = this.#options.failpoints?.take('read-page-cut') === true ? 0 : RESULT_BYTES_SOFT;
    const work = new ClientReadBatch(
      this,
      replica,
      connection,
      {
        head,
        body,
        at: from.at,
        bytesMax,
        account,
        limiter,
        pinned,
        isOutsideWindow: kind === FrameKind.blockedRead,
        isSole: kind === FrameKind.soleRead,
        sample,
      },
      now,
    );
    const isFull = this.#readBytes > this.#readLimit.bytes;
    this.#readBytes += READ_BATCH_BYTES + body.length;
    if (isFull) work.reject(TOO_MANY_READS);
    else if (isPinned) this.#options.host.readNow(replica, work);
    else if (isServedHere && replica.machine.prefetcher.isActive) this.#prefetch(replica, work, head, from);
    else this.#serve(replica, work, head);
  }

  #prefetch(replica: DataReplica, work: ClientReadBatch, head: ReadHead, reads: Reader): void {
    const { host, clients, timers } = this.#options;
    let limit: TimerId | undefined;
    let isOverdue = false;
    const loaded = (): void => {
      if (isOverdue) return;
      if (limit !== undefined) timers.clear(limit);
      if (host.replica(head.gid) === replica) this.#serve(replica, work, head);
      else work.refused({ kind: 'not-leader' });
      clients.flush();
    };
    const { readWaitMsMax } = hostTuning;
    if (!replica.machine.prefetcher.reads(reads.bytes, reads.at, head.count, loaded)) {
      this.#serve(replica, work, head);
    } else if (!replica.isLeader && readWaitMsMax !== undefined) {
      limit = timers.set(readWaitMsMax, () => {
        isOverdue = true;
        work.postpone(0, `this replica has waited for its disk for ${readWaitMsMax} ms`);
        clients.flush();
      });
    }
  }

  #serve(replica: Replica, work: ClientReadBatch, head: ReadHead): void {
    if (head.level === ReadLevel.stale) {
      this.#readStale(replica, work, head.maxAgeMs);
    } else if (head.level === ReadLevel.linearizable && !replica.isLeader) {
      this.#options.host.wake(replica);
      work.refused({ kind: 'not-leader' });
    } else {
      this.#options.host.read(replica, work);
    }
  }

  #readStale(replica: Replica, work: ClientReadBatch, maxAgeMs: number): void {
    const staleness = this.#options.host.stalenessMs(replica);
    // A quiesced replica ages. Waking it early keeps steady readers from being sent to another region.
    if (staleness > maxAgeMs / 2) this.#options.host.wake(replica);
    if (staleness <= maxAgeMs) {
      this.stats.staleBatches++;
      this.#options.host.readNow(replica, work);
      return;
    }
    const why = Number.isFinite(staleness)
      ? `this replica may be ${Math.ceil(staleness)} ms behind`
      : 'the staleness of this replica is unknown';
    work.postpone(50, why);
  }
}
