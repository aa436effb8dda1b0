import { backoffMs, resultOf, type Start, type Task } from '@flotilla/base';
import type { AdminReply, StatusProblem, TieringConfig, TierStatus } from '@flotilla/wire';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { Claims } from './claims.ts';
import { Collection } from './collection.ts';
import type { TierContext } from './context.ts';
import { type Findings, refusalOf, suspensionOf } from './findings.ts';
import type { GroupService } from './group-service.ts';
import { NotOwner } from './ownership.ts';
import { isRequested } from './pass-driver.ts';
import { Retention } from './retention.ts';
import { runTierTask, TaskFailure, type TaskResult } from './task.ts';

const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 10_000;
/** This many attempts take about a minute. */
const LASTING_FAILURES = 10;

/** Runs collections on the controller's leader: after its election, periodically, and once all groups have finished a requested pass. */
export class Collector {
  readonly #context: TierContext;
  readonly #groups: GroupService;
  readonly #claims: Claims;
  readonly #status: Start<TierStatus>;
  readonly #period: PeriodicTask;
  #collection: Collection | undefined;
  #isRunning = false;
  #isDue = false;
  /** The term and the epoch for which a collection has been scheduled. */
  #scheduledFor = '';
  #needsInspection = false;
  #retention: Retention | undefined;
  #findings: Findings | undefined;
  #refusal: StatusProblem | undefined;
  #run = 0;
  #failures = 0;
  #retryAtMs = 0;
  #problem: string | undefined;

  constructor(context: TierContext, groups: GroupService, claims: Claims, status: Start<TierStatus>) {
    const { passIntervalMs, sampleIntervalMs } = context.tuning;
    this.#context = context;
    this.#groups = groups;
    this.#claims = claims;
    this.#status = status;
    this.#period = new PeriodicTask(context.now, passIntervalMs, Math.min(passIntervalMs, sampleIntervalMs));
  }

  /** Why the collection makes no progress, or deletes nothing. */
  get problem(): string | undefined {
    if (!this.#leads) return undefined;
    const suspension = suspensionOf(this.#claims.current, this.#findings);
    const suspended = suspension && `${suspension.what}; ${suspension.next}: ${suspension.command}`;
    return this.#collection?.problem ?? this.#problem ?? suspended;
  }

  get findings(): Findings | undefined {
    return this.#leads ? this.#findings : undefined;
  }

  get lastingFailure(): StatusProblem | undefined {
    if (!this.#leads || this.#failures < LASTING_FAILURES || this.#refusal !== undefined) return undefined;
    return {
      code: 'tier-collection',
      severity: 'advice',
      what: 'the collection of unreferenced objects keeps failing',
      evidence: this.#problem ?? '',
      next: 'check that every group has a leader, and that the stores may list and delete objects; it is repeated automatically',
      command: 'flotilla tier status',
    };
  }

  /** Why deletions wait for an operator. */
  get suspension(): StatusProblem | undefined {
    return this.#leads ? (this.#refusal ?? suspensionOf(this.#claims.current, this.#findings)) : undefined;
  }

  advance(tiering: TieringConfig): void {
    const context = this.#context;
    const { run } = tiering;
    if (!this.#leads || this.#isRunning) return;
    const current = `${context.host.replica(0)?.raft.term} ${this.#claims.current.epoch}`;
    const isFirst = current !== this.#scheduledFor;
    if (isFirst) [this.#scheduledFor, this.#findings, this.#refusal] = [current, undefined, undefined];
    if (this.#period.takeIfDue() || isFirst) [this.#isDue, this.#needsInspection] = [true, true];
    if (run !== this.#run)
      [this.#run, this.#failures, this.#retryAtMs, this.#needsInspection] = [run, 0, 0, true];
    if (context.now() < this.#retryAtMs || !(this.#isDue || isRequested(tiering))) return;
    const isWanted = (): boolean => this.#leads && context.tiering()?.run === run;
    const ended = (result: TaskResult<void>): void => {
      const problem = result.ok || !isWanted() ? undefined : result.problem;
      if (problem !== undefined && this.#problem === undefined)
        context.log.log('warn', 'tier-collection-failed', { why: problem });
      this.#isRunning = false;
      this.#collection = undefined;
      this.#problem = problem;
      this.#failures = problem === undefined ? 0 : this.#failures + 1;
      this.#retryAtMs = context.now() + backoffMs(this.#failures, RETRY_MS_MIN, RETRY_MS_MAX);
    };
    this.#isRunning = true;
    runTierTask(context, this.#collect(tiering), ended, isWanted);
  }

  get #leads(): boolean {
    return this.#context.host.replica(0)?.isServing === true;
  }

  *#collect(tiering: TieringConfig): Task {
    const { logTime, command } = this.#context;
    const last = tiering.collection;
    // A group that cannot finish its pass must not prevent the periodic collections.
    const isFinished = isRequested(tiering) && haveFinished(yield* resultOf(this.#status), tiering.run);
    if (!isFinished && !this.#isDue) return;
    const run = isFinished ? tiering.run : (last?.run ?? 0);
    const timeMs = logTime();
    const figures = yield* this.#runCollection();
    const { objects, objectBytes, unreferencedBytes } = figures;
    // Each record is a new config.
    const isNew =
      isFinished ||
      objects !== (last?.objects ?? 0) ||
      objectBytes !== (last?.objectBytes ?? 0) ||
      unreferencedBytes !== (last?.unreferencedBytes ?? 0);
    if (isNew) {
      const collection = { run, timeMs, ...figures };
      const reply = yield* resultOf<AdminReply>((done) =>
        command({ kind: 'tierCollected', collection }, done),
      );
      if (!reply.ok) throw new TaskFailure(reply.message);
    }
    this.#isDue = false;
    this.#context.counters.collections++;
  }

  *#runCollection(): ReturnType<Collection['run']> {
    const epoch = this.#claims.current.epoch;
    if (this.#retention?.epoch !== epoch) this.#retention = new Retention(this.#context, epoch);
    const collection = new Collection(this.#context, {
      groups: this.#groups,
      claims: this.#claims,
      retention: this.#retention,
      onFindings: (findings) => {
        [this.#findings, this.#needsInspection] = [findings, false];
      },
    });
    this.#collection = collection;
    try {
      const figures = yield* collection.run();
      this.#refusal = undefined;
      return figures;
    } catch (cause) {
      if (!(cause instanceof TaskFailure)) throw cause;
      this.#refusal = cause instanceof NotOwner ? refusalOf(cause.message) : undefined;
      // A cluster that cannot write to the destination must still find missing objects.
      if (this.#needsInspection) yield* collection.inspect();
      throw cause;
    }
  }
}

function haveFinished({ groups, unreachable }: TierStatus, run: number): boolean {
  return unreachable.length === 0 && groups.every(({ finishedRun }) => finishedRun >= run);
}
