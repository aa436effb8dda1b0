import { unreachable } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import {
  type Attempt,
  type FailedTransaction,
  type FailedUpdate,
  features,
  hasUpdates,
  type IncrementResults,
  Op,
  type Part,
  partsOf,
  ReadKind,
  ReadLevel,
  readIncrementResults,
  Status,
  type TransactionCheck,
  type TransactionCommand,
  TransactionFailure,
  transactionLimits,
  waitDelays,
  waitReasonOf,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, type FailureCode, failure, retryReasons } from '../failure.ts';
import { GetMany, unexpectedStatus, versionIn } from '../operations/get-many.ts';
import { outcomeOf } from '../operations/operation.ts';
import { tuning } from '../options.ts';
import { coldDelayMs, conflictDelayMs } from '../retry/backoff.ts';
import { Deadline } from '../retry/deadline.ts';
import type { Session } from '../retry/session.ts';
import { ShardProbe } from '../routing/shard-probe.ts';
import {
  busiestKey,
  exclusivePart,
  followSplits,
  homeOf,
  isOfPresentKey,
  type PlacedCheck,
  partsByShard,
  type TransactionRequest,
} from './parts.ts';
import { longerPatience, patienceForSize } from './patience.ts';
import { type MergedRange, rangesToValidate, ValidationRead } from './range-validation.ts';
import { Step } from './step.ts';
import type { Tickets } from './tickets.ts';

export const SNAPSHOT_ADVICE = 'to read more as of one instant, use db.snapshot() or `flotilla dump`';

const TOO_LARGE =
  `the transaction examines more than ${transactionLimits.examinedRecords} records or 16 MiB in one group, ` +
  'or its appends result in more than 2 MiB in one shard: nothing was applied; ' +
  `read and write less in one transaction; ${SNAPSHOT_ADVICE}`;

const TOO_SLOW = 'the network is too slow to transfer it before its locks expire, so write less at a time';

/** A check that did not hold, and the version that its key has. */
export interface Conflict {
  readonly check: TransactionCheck;
  readonly version: number;
}

interface OpenAttempt {
  readonly id: Attempt;
  readonly session: Session;
  readonly startedAtMs: number;
  readonly home: number;
  /** The parts in the home's group, the home's own first. */
  readonly local: readonly Part[];
  readonly participants: readonly number[];
  /** From now on only the home's answer can prove that the attempt did not commit. */
  mayCommit: boolean;
}

/**
 * Commits a transaction: with one command if its shards are in one group, and otherwise after preparing the shards of the
 * other groups. An attempt that fails without a conflict is followed by a new one. On success, none of `failure`,
 * `conflict` and `failedUpdate` is set.
 *
 * A transaction that has scanned and has no writes first tries to validate by reads.
 */
export class TransactionCommit {
  failure: ClientFailure | undefined;
  conflict: Conflict | undefined;
  failedUpdate: FailedUpdate | undefined;
  /** Complete on success. Each attempt replaces the results of the one before. */
  readonly results: IncrementResults = new Map();
  readonly #core: ClientCore;
  #request: TransactionRequest;
  readonly #deadline: Deadline;
  readonly #done: (commit: TransactionCommit) => void;
  readonly #steps = new Set<Step>();
  readonly #probes = new Set<ShardProbe>();
  readonly #validations = new Set<ValidationRead>();
  /** A refusal from before the commit does not fail it, because the client may have newer credentials. */
  readonly #earlierLockout: ClientFailure | undefined;
  readonly #updatedKeys: readonly string[];
  #reread: GetMany | undefined;
  #isFirstAttempt = true;
  #parts: readonly Part[] = [];
  #attempt: OpenAttempt | undefined;
  #timer: TimerId | undefined;
  #retries = 0;
  /** When an attempt first met a cold value. */
  #coldSinceMs: number | undefined;
  #patienceMs: number = transactionLimits.patienceMin;
  /** The cached routes were wrong, so every shard but the home is prepared and finds its own group. */
  #preparesAll = false;
  #isDone = false;

  constructor(
    core: ClientCore,
    request: TransactionRequest,
    deadlineMs: number | Deadline,
    done: (commit: TransactionCommit) => void,
  ) {
    this.#core = core;
    this.#request = request;
    this.#deadline = typeof deadlineMs === 'number' ? new Deadline(core, deadlineMs) : deadlineMs;
    this.#done = done;
    this.#earlierLockout = core.lockout;
    this.#updatedKeys = core.homeKeys.commitStarted(request.writes);
  }

  start(): void {
    this.#core.whenRouted(this.#deadline.atMs, (reason) => {
      if (this.#isDone) return;
      if (reason === undefined) this.#begin();
      else this.#fail(reason);
    });
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    if (this.#isDone) return;
    const isInDoubt =
      this.#attempt?.mayCommit === true && [...this.#steps].every((step) => outcomeOf(step) === 'unknown');
    this.#fail(failure(code, message, isInDoubt ? 'unknown' : 'not-applied', {}, cause));
  }

  #begin(): void {
    const core = this.#core;
    const nowMs = core.ports.clock.monoMs();
    const isOutdated = ({ place }: PlacedCheck): boolean =>
      place !== undefined && core.routes.hasSplit(place);
    if (this.#request.checks.some(isOutdated)) this.#request = followSplits(core, this.#request);
    const outdated = this.#request.checks.find(isOutdated);
    if (outdated !== undefined) {
      this.conflict = { check: outdated, version: 0 };
      this.#finish();
      return;
    }
    const ranges = this.#isFirstAttempt ? rangesToValidate(this.#request) : [];
    if (ranges.length > 0) {
      this.#validate(ranges);
      return;
    }
    this.#parts = partsByShard(core, this.#request);
    const home = homeOf(core, this.#parts);
    if (home === undefined) {
      this.#finish();
      return;
    }
    if (nowMs >= this.#deadline.atMs) {
      const why = core.links.isConnected
        ? 'no attempt succeeded in time'
        : `no store is reachable (${core.links.describe()})`;
      this.#expire(why);
      return;
    }
    const session = core.openSession();
    if (session === undefined) {
      const isRefusedAgain = core.lockout !== this.#earlierLockout && !core.links.isConnected;
      const permanent = isRefusedAgain ? core.lockout : core.links.permanentFailure();
      if (permanent === undefined) this.#after(tuning.backoffMin, () => this.start());
      else this.#fail(failure(permanent.code, permanent.message));
      return;
    }
    const { owner } = core.routes;
    const isLocal = ({ shard }: Part): boolean => !this.#preparesAll && owner[shard] === owner[home.shard];
    const others = this.#parts.filter((part) => part !== home);
    const remote = others.filter((part) => !isLocal(part));
    const { priority, tickets } = this.#request;
    const exclusive = remote.flatMap((part) => exclusivePart(part).writes.map(({ key }) => key));
    if (remote.length > 0 && tickets?.wantHot(exclusive)) {
      this.#startWhenGranted(tickets);
      return;
    }
    const attempt: OpenAttempt = {
      id: { session: session.id, floor: session.floor, seq: session.take() },
      session,
      startedAtMs: nowMs,
      home: home.shard,
      local: [home, ...others.filter(isLocal)],
      participants: remote.map(({ shard }) => shard),
      mayCommit: false,
    };
    this.#attempt = attempt;
    if (remote.length > 0)
      this.#patienceMs = Math.max(
        this.#patienceMs,
        patienceForSize(this.#request, core.links.congestedMs > 0),
      );
    for (const part of remote) {
      // A step can fail at once, which ends the attempt.
      if (this.#attempt !== attempt) return;
      this.#send(part.shard, {
        op: Op.prepare,
        attempt: attempt.id,
        priority,
        home: home.shard,
        patienceMs: this.#patienceMs,
        part,
      });
    }
    if (remote.length === 0) this.#commit(attempt, false);
  }

  #commit(attempt: OpenAttempt, isDoubtful: boolean): void {
    const { id, home, local: parts, participants } = attempt;
    attempt.mayCommit = true;
    this.#send(
      home,
      { op: Op.commit, attempt: id, priority: this.#request.priority, participants, parts },
      isDoubtful,
    );
  }

  #send(shard: number, command: TransactionCommand, isDoubtful = false): void {
    const step = new Step(shard, command, this.#deadline.atMs, () => this.#settled(step, partsOf(command)));
    // Only an entry of this format reports the value at which a bound was violated.
    if (hasUpdates(this.#request.writes)) step.format = Math.max(step.format, features.incrementResults);
    step.doubtful = isDoubtful;
    step.hasOtherLocks = this.#attempt?.participants.some((other) => other !== shard) === true;
    step.pausesTimeout = this.#deadline.waitsForTransfers;
    step.changesData = command.op === Op.commit && this.#request.writes.length > 0;
    const key = command.op === Op.prepare ? busiestKey(exclusivePart(command.part)) : undefined;
    if (key !== undefined && this.#request.tickets?.canAdd(key) === true) step.queueKey = key;
    this.#attempt?.session.shards.add(shard);
    this.#steps.add(step);
    this.#core.submit(step);
  }

  #settled(step: Step, parts: readonly Part[]): void {
    const attempt = this.#attempt;
    if (!this.#steps.delete(step) || attempt === undefined) return;
    const { result, queueKey } = step;
    const { tickets } = this.#request;
    const wait = result?.status === Status.notReady ? waitReasonOf(result.retryAfterMs) : undefined;
    if (step.failure !== undefined) {
      if (tickets !== undefined && step.retryReason === retryReasons.locked) this.#noteLocked(tickets, step);
      if (step.failure.code === 'denied' && !step.doubtful) attempt.mayCommit = false;
      this.#fail(step.failure);
    } else if (result?.status === Status.throttled) {
      attempt.mayCommit = false;
      this.#retry(attempt);
    } else if (wait === 'recalling') {
      this.#retryAfterRecall(attempt);
    } else if (wait === 'locked' && tickets !== undefined && queueKey !== undefined) {
      // Polling the lock would put every contender's prepare into the log, again and again.
      this.#endAttempt();
      if (this.#partOf(step)?.writes.some(({ key, update }) => key === queueKey && update !== undefined))
        this.#core.homeKeys.add(queueKey);
      if (homeOf(this.#core, this.#parts)?.shard === attempt.home) tickets.want(queueKey, true);
      this.#startWhenGranted(tickets);
    } else if (result?.status === Status.transactionFailed) {
      this.#refused(attempt, step, result);
    } else if (result?.status !== Status.ok || !readIncrementResults(parts, result.value, this.results)) {
      this.#fail({
        ...unexpectedStatus('transaction', result?.status),
        outcome: attempt.mayCommit ? 'unknown' : 'not-applied',
      });
    } else if (attempt.mayCommit) {
      this.#finish();
    } else if (this.#steps.size === 0) {
      this.#commit(attempt, false);
    }
  }

  /** If all ranges are unchanged, the transaction takes effect now: each is between its scan and its validation. */
  #validate(ranges: readonly MergedRange[]): void {
    for (const range of ranges) {
      const read = new ValidationRead(range, () => this.#validated(read));
      read.deadlineMs = this.#deadline.atMs;
      this.#validations.add(read);
    }
    // A read can fail at once, which empties the set.
    for (const read of this.#validations) this.#core.submit(read);
  }

  #validated(read: ValidationRead): void {
    if (!this.#validations.delete(read)) return;
    if (read.failure !== undefined) {
      this.#fail(read.failure);
    } else if (!read.isConfirmed) {
      this.#endAttempt();
      this.start();
    } else if (this.#validations.size === 0) {
      this.#validateKeys();
    }
  }

  /** Versions never repeat, so a key that is still unchanged also had its value when the ranges were validated. */
  #validateKeys(): void {
    const checks = this.#request.checks.filter(isOfPresentKey);
    if (checks.length === 0) {
      this.#finish();
      return;
    }
    const done = ({ failure: reason, results }: GetMany): void => {
      this.#reread = undefined;
      if (this.#isDone) return;
      if (reason !== undefined) {
        this.#fail(reason);
        return;
      }
      this.conflict = checks
        .map((check, at) => ({ check, version: versionIn(results[at]) }))
        .find(({ check, version }) => version !== check.version);
      this.#finish();
    };
    const keys = checks.map(({ key }) => key);
    const choice = { level: ReadLevel.linearizable, maxAgeMs: 0 };
    this.#reread = new GetMany(this.#core, keys, choice, this.#deadline.atMs, done, ReadKind.peek);
    this.#reread.start();
  }

  #startWhenGranted(tickets: Tickets): void {
    tickets.acquire((reason) => {
      if (this.#isDone) return;
      if (reason === undefined) this.start();
      else this.#fail(reason);
    });
  }

  #partOf({ shard }: Step): Part | undefined {
    return this.#parts.find((part) => part.shard === shard);
  }

  #noteLocked(tickets: Tickets, step: Step): void {
    const part = this.#partOf(step);
    tickets.contendedKey ??= part && (busiestKey(part) ?? part.checks[0]?.key);
  }

  #refused(
    attempt: OpenAttempt,
    step: Step,
    { reason, shard, index, number, current }: FailedTransaction,
  ): void {
    if (reason === TransactionFailure.sessionAhead) attempt.session.isRefused = true;
    if (reason === TransactionFailure.sessionExpired) attempt.session.expired = true;
    if (attempt.mayCommit && reason === TransactionFailure.sessionAhead) {
      // A delayed copy may still commit, so the attempt cannot be replaced.
      this.#after(tuning.slowDial, () => this.#commit(attempt, true));
      return;
    }
    if (attempt.mayCommit && reason === TransactionFailure.sessionExpired && step.doubtful) {
      this.#fail(
        failure(
          'session-expired',
          'the session of a transaction expired while its outcome was unknown: read its keys before you retry',
          'unknown',
        ),
      );
      return;
    }
    attempt.mayCommit = false;
    const { checks = [], writes = [], depth = 0 } = this.#parts.find((part) => part.shard === shard) ?? {};
    switch (reason) {
      case TransactionFailure.check: {
        const check = checks[index];
        if (check === undefined) this.failure = unexpectedStatus('transaction', Status.transactionFailed);
        else this.conflict = { check, version: number };
        this.#finish();
        return;
      }
      case TransactionFailure.notANumber:
      case TransactionFailure.overflow:
      case TransactionFailure.valueTooLarge:
      case TransactionFailure.outOfRange: {
        const write = writes[index];
        if (write === undefined) this.failure = unexpectedStatus('transaction', Status.transactionFailed);
        else this.failedUpdate = { reason, write, current: current && new Uint8Array(current) };
        this.#finish();
        return;
      }
      case TransactionFailure.tooLarge:
        this.#fail(failure('refused', TOO_LARGE, 'not-applied', { reason: 'transaction-too-large' }));
        return;
      case TransactionFailure.replan:
        if (index > depth) {
          this.#retryAfterSplit();
          return;
        }
        this.#preparesAll = true;
        this.#retry(attempt);
        return;
      case TransactionFailure.aborted:
      case TransactionFailure.sessionExpired:
      case TransactionFailure.sessionAhead:
        this.#retry(attempt);
        return;
      default:
        unreachable(reason);
    }
  }

  #retry({ startedAtMs }: OpenAttempt): void {
    const { clock, random } = this.#core.ports;
    const attemptMs = clock.monoMs() - startedAtMs;
    const wasCongested = this.#deadline.attemptFailed();
    if (wasCongested && attemptMs >= transactionLimits.slowPatienceMax && this.#deadline.hasStoppedPausing) {
      this.#expire(TOO_SLOW);
      return;
    }
    if (attemptMs >= this.#patienceMs)
      this.#patienceMs = longerPatience(this.#patienceMs, attemptMs, wasCongested);
    this.#endAttempt();
    this.#after(conflictDelayMs(random, this.#retries++), () => this.start());
  }

  /**
   * Starts a new attempt after a delay for the recall of a cold value. The shard has recorded that the attempt
   * failed. The transaction waits without locks, tickets or a sequence number.
   */
  #retryAfterRecall(attempt: OpenAttempt): void {
    const { clock, random } = this.#core.ports;
    const nowMs = clock.monoMs();
    attempt.mayCommit = false;
    this.#endAttempt();
    this.#request.tickets?.release(failure('aborted', 'the attempt has ended'));
    this.#deadline.attemptFailed();
    this.#coldSinceMs ??= nowMs;
    const delayMs = coldDelayMs(random, waitDelays.recalling, nowMs - this.#coldSinceMs);
    if (nowMs + delayMs < this.#deadline.atMs) this.#after(delayMs, () => this.start());
    else this.#after(Math.max(0, this.#deadline.atMs - nowMs), () => this.#expire(retryReasons.cold.text));
  }

  #expire(why: string): void {
    this.#fail(failure('deadline', `the deadline of the transaction passed: ${why}; nothing was applied`));
  }

  /**
   * Probes the shards for splits, and starts a new attempt. A refusal names only one shard, and not how it has split.
   * The config shows no split until a doubling ends, so this asks all the shards.
   */
  #retryAfterSplit(): void {
    this.#endAttempt();
    for (const { shard, depth = 0 } of this.#parts) {
      // A probe that fails leaves the split to the next attempt.
      const probe = new ShardProbe({ shard, depth }, () => {
        this.#probes.delete(probe);
        if (this.#probes.size === 0 && !this.#isDone) this.start();
      });
      probe.deadlineMs = this.#deadline.atMs;
      this.#probes.add(probe);
    }
    for (const probe of [...this.#probes]) this.#core.submit(probe);
  }

  /** Releases the locks at once if the attempt cannot have committed. Otherwise the leaders find out. */
  #endAttempt(): void {
    const core = this.#core;
    const validations = [...this.#validations];
    this.#validations.clear();
    for (const read of validations) core.giveUp(read, 'aborted', 'the attempt has ended');
    this.#isFirstAttempt = false;
    const attempt = this.#attempt;
    if (attempt === undefined) return;
    this.#attempt = undefined;
    const steps = [...this.#steps];
    this.#steps.clear();
    for (const step of steps) core.giveUp(step, 'aborted', 'the attempt has ended');
    core.releaseSequence(attempt.session, attempt.id.seq);
    if (attempt.mayCommit) return;
    const discard = { op: Op.resolve, attempt: attempt.id, commits: false } as const;
    for (const shard of attempt.participants)
      core.submit(new Step(shard, discard, core.deadlineMs(this.#patienceMs), () => {}));
  }

  #after(delayMs: number, next: () => void): void {
    this.#timer = this.#core.ports.timers.set(delayMs, () => {
      this.#timer = undefined;
      next();
    });
  }

  #fail(reason: ClientFailure): void {
    this.failure = this.#request.writes.length > 0 ? reason : { ...reason, outcome: 'not-applied' };
    this.#finish();
  }

  #finish(): void {
    this.#isDone = true;
    this.#core.homeKeys.commitEnded(this.#updatedKeys);
    if (this.#timer !== undefined) this.#core.ports.timers.clear(this.#timer);
    this.#reread?.giveUp('aborted', 'the transaction has ended');
    for (const probe of [...this.#probes]) this.#core.giveUp(probe, 'aborted', 'the transaction has ended');
    this.#endAttempt();
    this.#done(this);
  }
}
