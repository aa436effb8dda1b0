import { resultOf, runTask, type Task } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import { partBytes, transactionLimits } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import type { ReadOperation } from '../operations/operation.ts';
import { prefixRange } from '../operations/range.ts';
import { conflictDelayMs } from '../retry/backoff.ts';
import { Deadline } from '../retry/deadline.ts';
import { SnapshotOpening } from '../snapshots/opening.ts';
import type { PinnedReads } from '../snapshots/pinned-reads.ts';
import { TransactionCommit } from '../transactions/commit.ts';
import { newPriority, type PlacedCheck, pageCheck } from '../transactions/parts.ts';
import { Reservation } from '../transactions/reserve.ts';
import { ReadMany } from './read-many.ts';

/** One without a reservation, and one with each of its priorities. A commit or a snapshot may follow. */
const ATTEMPTS_BY_READS = 3;

const ENDED = failure('aborted', 'the read has ended');

const STARVED =
  'the keys kept changing while they were read: ' +
  "read fewer, use a snapshot, or pass read: 'follower' to read each key on its own";

/** Whether the results of an attempt were all current at one instant. Stamps cannot tell a change from a lack of proof. */
export type Verdict = 'valid' | 'changed' | 'unproven';

interface Step {
  readonly failure: ClientFailure | undefined;
  start(): void;
  giveUp(code: FailureCode, message: string): void;
}

/**
 * Reads keys or a range as of one instant, as a read-only transaction does. It repeats an attempt until one is valid. After the
 * first, it delays the writers of its keys. If reads still cannot prove an attempt, it commits the attempt's checks. A read
 * that exceeds the limits of a transaction uses a snapshot instead.
 */
export abstract class AtomicRead {
  failure: ClientFailure | undefined;
  protected readonly core: ClientCore;
  protected readonly waitsForTransfers: boolean;
  /** Whether a commit of the last attempt's checks would have to wait for the removal of expired records. */
  protected hasManyExpired = false;
  readonly #timeoutMs: number;
  readonly #deadline: Deadline;
  readonly #done: () => void;
  #step: Step | undefined;
  #timer: TimerId | undefined;
  #reservation: Reservation | undefined;
  #snapshot: PinnedReads | undefined;
  #priority: number | undefined;
  #isDone = false;

  /** Each step has `timeoutMs`, and all attempts together `size` times as long. */
  constructor(core: ClientCore, timeoutMs: number | undefined, size: number, done: () => void) {
    this.core = core;
    this.waitsForTransfers = timeoutMs === undefined;
    this.#timeoutMs = timeoutMs ?? core.settings.timeoutMs;
    this.#deadline = new Deadline(core, core.deadlineMs(size * this.#timeoutMs), this.waitsForTransfers);
    this.#done = done;
  }

  /** Reads the records, and validates them by reads if necessary. */
  protected abstract attempt(isFirst: boolean): Task<Verdict>;

  /** The checks that hold if the results of the last attempt are current. Undefined if they are unknown. */
  protected abstract checks(): PlacedCheck[] | undefined;

  /** Prefixes that cover all keys of the read. */
  protected abstract prefixes(): Uint8Array[];

  /** Reads the records from a snapshot, and returns their versions. Undefined if it has no result. */
  protected abstract readFrom(snapshot: PinnedReads): Task<number[] | undefined>;

  start(): void {
    runTask(this.#run(), {
      schedule: (step) => this.#isDone || step(),
      done: (reason) => this.#finish(reason),
    });
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    this.#finish(failure(code, message, 'not-applied', {}, cause));
  }

  /** The deadline of a step that starts now. */
  protected get deadlineMs(): number {
    return Math.min(this.core.deadlineMs(this.#timeoutMs), this.#deadline.atMs);
  }

  /** Runs a step. Its failure ends the read. */
  protected *perform<S extends Step>(create: (done: () => void) => S): Task<S> {
    const step = yield* this.try(create);
    return step.failure === undefined ? step : yield* this.fail(step.failure);
  }

  /** Ends the read, and never returns. */
  protected fail(reason: ClientFailure): Task<never> {
    return resultOf<never>(() => this.#finish(reason));
  }

  /** Sends a linearizable read with each set of fields, and returns them when all have their results. */
  protected *readAll(fields: readonly Partial<ReadOperation>[]): Task<readonly ReadOperation[]> {
    const followUps = fields.map((each) => ({ ...each, isFollowUp: true }));
    const { reads } = yield* this.perform((done) => {
      const all = new ReadMany(this.core, followUps, this.deadlineMs, done);
      all.waitsForTransfers = this.waitsForTransfers;
      return all;
    });
    return reads;
  }

  /** Runs a step whose failure the caller handles. */
  protected try<S extends Step>(create: (done: () => void) => S): Task<S> {
    return resultOf<S>((done) => {
      // A slow attempt would outlast its reservation, and so would every later one.
      this.#reservation?.renew();
      const step = create(() => {
        this.#step = undefined;
        done(step);
      });
      this.#step = step;
      step.start();
    });
  }

  *#run(): Task<ClientFailure | undefined> {
    const { core } = this;
    const { clock, random, timers } = core.ports;
    for (let attempts = 1; ; attempts++) {
      const verdict = yield* this.attempt(attempts === 1);
      if (verdict === 'valid') return undefined;
      this.#deadline.attemptFailed();
      if (clock.monoMs() >= this.#deadline.atMs)
        return failure('deadline', `the deadline of the read passed in attempt ${attempts}`);
      this.#priority ??= newPriority(core);
      const priority = this.#priority;
      const checks = this.checks();
      if (checks !== undefined) {
        const fits = fitsTransaction(checks);
        const needsMore = attempts >= ATTEMPTS_BY_READS && (!fits || verdict === 'unproven');
        if (needsMore && fits && !this.hasManyExpired) {
          const request = { checks, writes: [], priority };
          const { failure: reason, conflict } = yield* this.try(
            (done) => new TransactionCommit(core, request, this.#deadline, done),
          );
          if (reason === undefined ? conflict === undefined : reason.code !== 'refused') return reason;
          if (reason !== undefined && (yield* this.#readSnapshot(priority))) return undefined;
        } else if (needsMore && (yield* this.#readSnapshot(priority))) {
          return undefined;
        }
        if (fits) yield* this.#reserve(priority, checks);
      }
      const delayMs = conflictDelayMs(random, attempts - 1);
      yield* resultOf((done) => {
        this.#timer = timers.set(delayMs, done);
      });
    }
  }

  #reserve(priority: number, checks: readonly PlacedCheck[]): Task<void> {
    const reservation = this.#reservation ?? new Reservation(this.core, priority);
    this.#reservation = reservation;
    return resultOf((done) => reservation.reserve({ checks, writes: [] }, done));
  }

  /** Returns whether it has the results. After a failure, the next attempt may still succeed by reads. */
  *#readSnapshot(priority: number): Task<boolean> {
    const { core } = this;
    const prefixes = this.prefixes();
    // A snapshot has no version for a write that is being installed, so those must end first.
    yield* this.#reserve(
      priority,
      prefixes.flatMap((prefix) => checksOfPrefix(core, prefix)),
    );
    const timeoutMs = Math.max(0, this.deadlineMs - core.ports.clock.monoMs());
    const { snapshot } = yield* this.try((done) => new SnapshotOpening(core, prefixes, timeoutMs, done));
    this.#reservation?.release();
    if (snapshot === undefined) return false;
    this.#snapshot = snapshot;
    const versions = yield* this.readFrom(snapshot);
    snapshot.end(ENDED);
    return versions?.includes(0) === false;
  }

  #finish(reason: ClientFailure | undefined): void {
    if (this.#isDone) return;
    this.#isDone = true;
    const isStarved = reason?.code === 'deadline' && this.#priority !== undefined;
    this.failure = isStarved ? { ...reason, message: `${STARVED} (${reason.message})` } : reason;
    this.#step?.giveUp(ENDED.code, ENDED.message);
    this.#snapshot?.end(ENDED);
    if (this.#timer !== undefined) this.core.ports.timers.clear(this.#timer);
    this.#reservation?.release();
    this.#done();
  }
}

/** These checks serve only to reserve the prefix. */
function checksOfPrefix({ routes }: ClientCore, prefix: Uint8Array): PlacedCheck[] {
  const span = prefixRange(prefix);
  return routes.map.covering(span).flatMap((id) => pageCheck({ ...id, ...span, records: [] }, span) ?? []);
}

function fitsTransaction(checks: readonly PlacedCheck[]): boolean {
  return (
    checks.length <= transactionLimits.checks &&
    partBytes({ shard: 0, checks, writes: [] }) <= transactionLimits.bytes
  );
}
