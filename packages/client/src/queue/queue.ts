import { formatChoices } from '@flotilla/base';
import { admitted } from '../calls/pending.ts';
import { asScan, type Scan } from '../calls/scan.ts';
import type { Scope } from '../calls/scope.ts';
import { ClosedError, InvalidArgumentError } from '../errors.ts';
import { JsonCodec } from '../json/codec.ts';
import { checkOptions, limitArguments, typeName } from '../options/check.ts';
import { type CallOptions, limitsOf } from '../promise-operations.ts';
import { traced } from '../telemetry.ts';
import { runTransaction } from '../transactions/run.ts';
import type { Tx } from '../transactions/types.ts';
import { wholeNumber } from '../values.ts';
import { JobChanges } from './add.ts';
import { listJobs, readJob, readStats } from './inspect.ts';
import { prefixOf, timerKey } from './layout.ts';
import { noteIncomplete } from './listed-incomplete.ts';
import {
  addRules,
  callRules,
  checkId,
  checkName,
  jobSettingsOf,
  listRules,
  queueRules,
  removeRules,
  txAddRules,
  workSettingsOf,
} from './options.ts';
import { removeFailedJob, removeJob, retryJob } from './records.ts';
import { checkScheduleName, declarationOf } from './schedules/declaration.ts';
import { removeSchedule } from './schedules/record.ts';
import { closeSchedule, Schedule } from './schedules/schedule.ts';
import type { JobSchedule, ScheduleOptions } from './schedules/types.ts';
import type {
  Job,
  JobInfo,
  JobOptions,
  JobState,
  ListJobsOptions,
  QueueOptions,
  QueueSummary,
  QueueTx,
  QueueWorker,
  RemoveJobOptions,
  WorkOptions,
} from './types.ts';
import { Worker } from './worker.ts';

const STATES: readonly JobState[] = ['due', 'delayed', 'running', 'failed', 'incomplete'];

/**
 * A work queue whose jobs have JSON data of the type `T`. Created by `db.queue`. A job's handler can run more than once, but the
 * writes of `job.complete` commit at most once. `Input` differs from `T` if the schema has defaults or transforms values.
 */
export class Queue<T, Input = T> {
  /** The name that was passed to `db.queue`. */
  readonly name: string;
  readonly #outer: Scope;
  readonly #scope: Scope;
  readonly #codec: JsonCodec<T>;

  /** @internal */
  constructor(outer: Scope, name: string, options: QueueOptions<T, unknown>) {
    checkName(name);
    if ('~standard' in Object(options))
      throw new InvalidArgumentError('a schema is an option of queue: use queue(name, { schema })');
    checkOptions('queue', options, queueRules);
    const keys = outer.keys.nested(prefixOf(name));
    // The namespace must leave space for a timer.
    keys.stored(timerKey(0, '-'));
    this.name = name;
    this.#outer = outer;
    this.#scope = { ...outer, keys };
    this.#codec = new JsonCodec(keys, options);
  }

  /**
   * Adds a job and returns its ID. Without `ifExists`, throws `ConflictError` if the ID is still in the queue.
   *
   * @example
   * ```ts
   * await db.queue('reminders').add({ order: 17 }, { id: 'order-17', delay: 60_000 });
   * ```
   */
  add(data: Input, options: JobOptions & CallOptions = {}): Promise<string> {
    const outer = this.#outer;
    const add = async (): Promise<string> => {
      const settings = jobSettingsOf(data, options, addRules);
      const body = async (tx: Tx): Promise<string> =>
        new JobChanges(tx, this.#scope, this.#codec).add(data, settings);
      return (await runTransaction(outer, body, limitsOf(options))) as string;
    };
    return traced(outer, 'transaction', admitted(outer.core, add));
  }

  /** Returns this queue within a transaction of `db.transaction`, `db.begin` or `job.complete`. */
  in(tx: Tx): QueueTx<Input> {
    const changes = new JobChanges(tx, this.#scope, this.#codec);
    const calls: QueueTx<Input> = {
      add: (data, options = {}) => changes.add(data, jobSettingsOf(data, options, txAddRules)),
      remove: (id) => {
        checkId(id);
        changes.remove(id);
      },
    };
    limitArguments(calls, { async: {}, sync: { add: 2, remove: 1 } });
    return calls;
  }

  /**
   * Adds a job at each occurrence of an interval or a cron expression, until the schedule or its client is closed. Each occurrence
   * is added once, however many processes declare the same name. After downtime, only the latest one is added.
   * The latest declaration of a name replaces the others, also those of other processes.
   *
   * @example
   * ```ts
   * const schedule = db.queue('reports').schedule('daily', { kind: 'sales' }, { cron: '30 4 * * *', timezone: 'Europe/Berlin' });
   * await schedule.close();
   * ```
   */
  schedule(name: string, data: Input, options: ScheduleOptions): JobSchedule {
    const declaration = declarationOf(this.#scope, this.#codec, name, data, options);
    const { core } = this.#scope;
    if (core.isEnded || core.work.isDraining)
      throw new ClosedError('the client was closed, and starts no schedule');
    return new Schedule(this.#scope, declaration);
  }

  /** Ends a schedule in all processes, until its name is declared again. Returns whether it existed. Its jobs stay in the queue. */
  unschedule(name: string, options: CallOptions = {}): Promise<boolean> {
    const scope = this.#scope;
    const start = async (): Promise<boolean> => {
      checkScheduleName(name);
      checkOptions('unschedule', options, callRules);
      await closeSchedule(scope, name);
      return await removeSchedule(scope, name, limitsOf(options));
    };
    return traced(scope, 'transaction', admitted(scope.core, start));
  }

  /**
   * Starts a worker. A handler that returns completes its job. One that throws schedules the next attempt, or fails the job
   * after the last.
   *
   * @example
   * ```ts
   * const worker = db.queue('reminders').work(async (job) => console.log(job.data), { concurrency: 8 });
   * // Waits for the running jobs.
   * await worker.close();
   * ```
   */
  work(handler: (job: Job<T>) => unknown, options: WorkOptions = {}): QueueWorker {
    if (typeof handler !== 'function')
      throw new InvalidArgumentError(
        `work needs a function, not ${typeName(handler)}: use work(async (job) => ...)`,
      );
    const settings = workSettingsOf(options);
    const { core } = this.#scope;
    if (core.isEnded || core.work.isDraining)
      throw new ClosedError('the client was closed, and starts no worker');
    return new Worker({ outer: this.#outer, scope: this.#scope, codec: this.#codec, handler }, settings);
  }

  /** Counts the jobs by their state. */
  stats(options: CallOptions = {}): Promise<QueueSummary> {
    return admitted(this.#scope.core, async () => {
      checkOptions('stats', options, callRules);
      return await readStats(this.#scope, limitsOf(options));
    });
  }

  /**
   * Iterates over the jobs in a state: due and delayed ones by time, running and failed ones by ID. Not a snapshot.
   * To find the incomplete jobs, it reads the whole queue.
   */
  list(state: JobState, options: ListJobsOptions = {}): Scan<JobInfo> {
    return asScan(this.#list(state, options), this.#scope.core);
  }

  /** Returns a job, or undefined if it is not in the queue. A completed job leaves no record. */
  get(id: string, options: CallOptions = {}): Promise<JobInfo | undefined> {
    return this.#withJob('get', id, options, readJob);
  }

  /** Makes a failed job, or one that has lost its timer, due with all its attempts. Returns false for any other job. */
  retry(id: string, options: CallOptions = {}): Promise<boolean> {
    return this.#withJob('retry', id, options, retryJob);
  }

  /** Deletes a job in any state, and returns whether it existed. If it is running, its `complete` fails and its signal soon aborts. */
  remove(id: string, options: RemoveJobOptions = {}): Promise<boolean> {
    return this.#withJob(
      'remove',
      id,
      options,
      (...job) => removeJob(...job, options.searchTimers === true),
      removeRules,
    );
  }

  /** Like `remove`, but only for a failed job. It leaves a job that someone has retried meanwhile. */
  removeFailed(id: string, options: CallOptions = {}): Promise<boolean> {
    return this.#withJob('removeFailed', id, options, removeFailedJob);
  }

  #withJob<R>(
    name: string,
    id: string,
    options: CallOptions,
    call: (scope: Scope, id: string, options: CallOptions) => Promise<R>,
    rules = callRules,
  ): Promise<R> {
    const start = async (): Promise<R> => {
      checkId(id);
      checkOptions(name, options, rules);
      return await call(this.#scope, id, limitsOf(options));
    };
    return traced(this.#scope, 'transaction', admitted(this.#scope.core, start));
  }

  async *#list(state: JobState, options: ListJobsOptions): AsyncGenerator<JobInfo, void, undefined> {
    if (!STATES.includes(state))
      throw new InvalidArgumentError(`list needs a state: use ${formatChoices(STATES)}`);
    checkOptions('list', options, listRules);
    let left =
      options.limit === undefined ? Number.POSITIVE_INFINITY : wholeNumber(options.limit, 'limit', 0);
    if (left === 0) return;
    for await (const job of listJobs(this.#scope, state, limitsOf(options))) {
      if (state === 'incomplete') noteIncomplete(this.#scope, job.id);
      yield job;
      if (--left === 0) return;
    }
  }
}

limitArguments(Queue.prototype, {
  async: { add: 2, unschedule: 2, stats: 1, get: 2, retry: 2, remove: 2, removeFailed: 2 },
  sync: { in: 1, schedule: 3, work: 2, list: 2 },
});
