import { backoffMs } from '@flotilla/base';
import type { AdminReply, TieringConfig, TierStatus } from '@flotilla/wire';
import { PeriodicTask } from '../node/periodic-task.ts';
import { Collection } from './collection.ts';
import type { TierContext } from './context.ts';
import type { GroupService } from './group-service.ts';
import { confirmOwnership } from './ownership.ts';
import { isRequested } from './pass-driver.ts';
import { resultOf, runTask, type Start, type Task, TaskFailure, type TaskResult } from './task.ts';

const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 10_000;

/** Runs collections on the controller's leader: periodically, and once all groups have finished a requested pass. */
export class Collector {
  readonly #context: TierContext;
  readonly #groups: GroupService;
  readonly #status: Start<TierStatus>;
  readonly #period: PeriodicTask;
  #collection: Collection | undefined;
  #isRunning = false;
  #isDue = false;
  #hasMarker = false;
  #run = 0;
  #failures = 0;
  #retryAtMs = 0;
  #problem: string | undefined;

  constructor(context: TierContext, groups: GroupService, status: Start<TierStatus>) {
    const { passIntervalMs, sampleIntervalMs } = context.tuning;
    this.#context = context;
    this.#groups = groups;
    this.#status = status;
    this.#period = new PeriodicTask(context.now, passIntervalMs, Math.min(passIntervalMs, sampleIntervalMs));
  }

  /** Why the collection makes no progress. */
  get problem(): string | undefined {
    return this.#leads ? (this.#collection?.problem ?? this.#problem) : undefined;
  }

  advance(tiering: TieringConfig): void {
    const context = this.#context;
    const { run, owner } = tiering;
    if (!this.#leads || this.#isRunning) return;
    if (this.#period.takeIfDue()) this.#isDue = true;
    if (run !== this.#run) [this.#run, this.#failures, this.#retryAtMs] = [run, 0, 0];
    const needsMarker = owner !== context.clusterId() && !this.#hasMarker;
    if (context.now() < this.#retryAtMs || !(this.#isDue || needsMarker || isRequested(tiering))) return;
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
    runTask(context, this.#collect(tiering, needsMarker), ended, isWanted);
  }

  get #leads(): boolean {
    return this.#context.host.replica(0)?.isServing === true;
  }

  *#collect(tiering: TieringConfig, needsMarker: boolean): Task {
    const { logTime, command } = this.#context;
    if (needsMarker) yield* confirmOwnership(this.#context);
    this.#hasMarker = true;
    const last = tiering.collection;
    // A group that cannot finish its pass must not prevent the periodic collections.
    const isFinished = isRequested(tiering) && haveFinished(yield* resultOf(this.#status), tiering.run);
    if (!isFinished && !this.#isDue) return;
    const run = isFinished ? tiering.run : (last?.run ?? 0);
    const timeMs = logTime();
    this.#collection = new Collection(this.#context, this.#groups);
    const figures = yield* this.#collection.run();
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
  }
}

function haveFinished({ groups, unreachable }: TierStatus, run: number): boolean {
  return unreachable.length === 0 && groups.every(({ finishedRun }) => finishedRun >= run);
}
