import { ConflictError, type Db } from '@flotilla/client';

/**
 * A job queue for any number of workers. Each job is one key, and every update is conditional on the version
 * that the worker read. So only one worker can take a job, and a slow worker cannot finish a job that another
 * has taken over. There is no lock that could be left behind.
 */

type State = 'open' | 'taken' | 'done';

interface Job {
  readonly state: State;
  readonly task: string;
  /** When the lease ends and another worker may take the job, in ms since the Unix epoch. */
  readonly untilMs?: number;
  readonly result?: string;
}

export interface TakenJob {
  readonly key: string;
  readonly task: string;
  /** Fencing token: proves that this worker still holds the job. */
  readonly version: number;
}

export interface JobQueueOptions {
  /** How long a worker may keep a job, ms. */
  readonly leaseMs: number;
  /** The clock is injected so that tests can replace it. */
  readonly now: () => number;
}

const PREFIX = 'job/';

export class JobQueue {
  readonly #db: Db;
  readonly #options: JobQueueOptions;

  constructor(db: Db, options: JobQueueOptions) {
    this.#db = db;
    this.#options = options;
  }

  /** Idempotent. */
  async add(name: string, task: string): Promise<void> {
    const job: Job = { state: 'open', task };
    await unlessConflict(this.#db.put(PREFIX + name, JSON.stringify(job), { ifAbsent: true }));
  }

  /** Takes a job that is open or whose lease has expired. Returns undefined if there is none. */
  async take(): Promise<TakenJob | undefined> {
    const nowMs = this.#options.now();
    for await (const record of this.#db.scan({ prefix: PREFIX })) {
      const job = JSON.parse(record.text()) as Job;
      if (job.state === 'done' || (job.untilMs ?? 0) > nowMs) continue;
      const taken: Job = { ...job, state: 'taken', untilMs: nowMs + this.#options.leaseMs };
      const ifVersion = record.version;
      const written = await unlessConflict(this.#db.put(record.key, JSON.stringify(taken), { ifVersion }));
      // On a conflict, another worker took the job first: try the next one.
      if (written !== undefined) return { key: record.key, task: job.task, version: written.version };
    }
    return undefined;
  }

  /** Returns false, discarding the result, if another worker has taken over the job. */
  async finish({ key, task, version }: TakenJob, result: string): Promise<boolean> {
    const done: Job = { state: 'done', task, result };
    return (
      (await unlessConflict(this.#db.put(key, JSON.stringify(done), { ifVersion: version }))) !== undefined
    );
  }

  /** The results of all jobs by key; undefined for those that are not done. */
  async results(): Promise<Map<string, string | undefined>> {
    const results = new Map<string, string | undefined>();
    for await (const record of this.#db.scan({ prefix: PREFIX })) {
      results.set(record.key.slice(PREFIX.length), (JSON.parse(record.text()) as Job).result);
    }
    return results;
  }
}

/** Undefined if a condition did not hold. */
async function unlessConflict<T>(write: Promise<T>): Promise<T | undefined> {
  try {
    return await write;
  } catch (error) {
    if (error instanceof ConflictError) return undefined;
    throw error;
  }
}
