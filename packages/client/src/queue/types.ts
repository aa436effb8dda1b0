import type { StandardSchema } from '../json/schema.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { Tx } from '../transactions/types.ts';

/** The options of `queue`. */
export interface QueueOptions<T, Input = T> {
  /** Validates the data of each job when it is added and before it runs. Without it, any JSON is taken for a `T`. */
  readonly schema?: StandardSchema<Input, T>;
}

/** The options of a new job. */
export interface JobOptions {
  /** 1 to 256 bytes. Default: a random ID. */
  readonly id?: string | undefined;
  /**
   * What happens if a job with this `id` is in the queue, in any state. `keep` leaves it and adds nothing. `replace` removes it
   * and adds the new job. Default: a `ConflictError`.
   */
  readonly ifExists?: 'keep' | 'replace' | undefined;
  /** The time until the job is due, in ms. Default: 0. */
  readonly delay?: number | undefined;
  /** How often the job may start before it is failed. A start can repeat after a worker has closed or crashed. Default: 5. */
  readonly attempts?: number | undefined;
  /** The pause after the first failed attempt, in ms. It doubles up to one hour, and has up to 25% of jitter added. Default: 1,000. */
  readonly backoff?: number | undefined;
}

/** A queue in a running transaction. */
export interface QueueTx<Input> {
  /** Adds a job if the transaction commits, and returns its ID. Without `ifExists`, an ID that is in use fails the transaction. */
  add(data: Input, options?: JobOptions): string;
  /** Deletes the job, if there is one, when the transaction commits. */
  remove(id: string): void;
}

/** The options of `remove`. */
export interface RemoveJobOptions extends CallOptions {
  /** If the job is not found, reads the keys of all timers, and deletes those that a restore has left of it. Default: false. */
  readonly searchTimers?: boolean | undefined;
}

/** One attempt of a job, as its handler receives it. */
export interface Job<T> {
  /** The same in every attempt, so it can serve as an idempotency key. */
  readonly id: string;
  /** The data of the job; with a schema, the schema's output. */
  readonly data: T;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** The number of the last attempt that is allowed. */
  readonly attempts: number;
  /**
   * Aborts with a `LeaseLostError` when the job was removed or handed back, or another worker may have taken it, and with a
   * `DeadlineError` after the worker's `timeout`. The attempt has then failed, so its handler can stop by returning.
   */
  readonly signal: AbortSignal;
  /**
   * Completes the job and commits the writes of `body` in one transaction, at most once for the job. The first attempt to call it succeeds,
   * even after the loss of its claim. Throws `LeaseLostError` if the job was completed, removed or replaced, or if this attempt has
   * timed out or was handed back. Like the body of any transaction, `body` may run several times.
   */
  complete<R = void>(body?: (tx: Tx) => Promise<R>): Promise<R>;
}

/** The attempt whose error `onError` receives. */
export interface FailedAttempt {
  /** The ID of the job. */
  readonly id: string;
  /** The number of the attempt, from 1. */
  readonly attempt: number;
  /** True if the job is now failed, so that no attempt follows. */
  readonly final?: boolean;
}

/** The options of `work`. */
export interface WorkOptions {
  /** The number of jobs that run at once, at most 1,000. Default: 1. */
  readonly concurrency?: number | undefined;
  /** How long a job stays claimed after its worker has died, in ms; at least 2,000. It does not limit a handler's time. Default: 30,000. */
  readonly ttl?: number | undefined;
  /** How long a handler may run, in ms. Then its signal aborts, its attempt fails, and its slot is free. Default: no limit. */
  readonly timeout?: number | undefined;
  /** Receives the error of each failed attempt with its job, and the worker's own errors without one. Default: a process warning. */
  readonly onError?: ((error: unknown, job?: FailedAttempt) => unknown) | undefined;
}

/** Runs the jobs of a queue until it is closed. */
export interface QueueWorker extends AsyncDisposable {
  /** Resolves when the worker or its client has been closed. Rejects if an error, such as a denial, has stopped the worker. */
  readonly done: Promise<void>;
  /**
   * Stops claiming jobs, and waits for the running ones. After `timeout` (default: none) or `signal`, it aborts their signals
   * and hands them back without using an attempt, which takes at most one more second. `await using` also closes the worker.
   */
  close(options?: CallOptions): Promise<void>;
}

/**
 * A job is `delayed` until its first or next attempt is `due`, and `failed` after its last one. It is `incomplete` if some of its
 * records are missing, as after an interrupted restore of a prefix.
 */
export type JobState = 'due' | 'delayed' | 'running' | 'failed' | 'incomplete';

/** A job as `list` and `get` report it. */
export interface JobInfo {
  /** The ID of the job. */
  readonly id: string;
  /** The state of the job when it was read. */
  readonly state: JobState;
  /** The stored JSON value, which is not validated. Undefined if the job has a `problem` with it. */
  readonly data: unknown;
  /** The number of attempts that have started. */
  readonly attempt: number;
  /** The number of attempts that are allowed. Undefined if `data` is. */
  readonly attempts: number | undefined;
  /** When the job is due or has failed, as a Unix time in ms by the cluster's clock. Undefined in the other states. */
  readonly at: number | undefined;
  /** When a running job was claimed, as a Unix time in ms by the cluster's clock. Absent if version 0.7.0 claimed it. */
  readonly startedAt?: number | undefined;
  /** The process that runs a running job, as `HOST:PID`. Absent if version 0.7.0 claimed it. */
  readonly worker?: string | undefined;
  /** The error of the last failed attempt with its causes, shortened to 1,000 characters. */
  readonly error: string | undefined;
  /** Says which record of the job is missing, is invalid, or needs a newer client. */
  readonly problem: string | undefined;
}

/** The options of `list`. `timeout` applies to each request. */
export interface ListJobsOptions extends CallOptions {
  /** The maximum number of results. Default: no limit. */
  readonly limit?: number | undefined;
}

/** The result of `stats`. Its numbers are read one after another, so a job that changes its state may be missed or counted twice. */
export interface QueueSummary {
  /** Jobs that wait for a worker. */
  readonly due: number;
  /** Jobs that wait for their delay or backoff. */
  readonly delayed: number;
  /** Jobs that a worker has claimed. */
  readonly running: number;
  /** Jobs that have used all their attempts. */
  readonly failed: number;
  /** How long the oldest due job has been due, in ms; 0 if there is none. */
  readonly oldestDueMs: number;
}
