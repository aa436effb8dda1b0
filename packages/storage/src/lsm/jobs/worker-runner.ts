import type { LogSink } from '@flotilla/ports';
import { DirectoryFiles } from '../disk/directory-files.ts';
import { lz4 } from '../table/block.ts';
import { JobThread, workerFile, workerSource } from './job-thread.ts';
import { type Job, type JobResult, type JobRunner, runJob } from './jobs.ts';

/** A busy store defers a flush for up to 80 s, and must not lose the thread's optimized code meanwhile. */
const IDLE_MS = 90_000;

/**
 * Runs jobs on a worker thread, which starts for a job and ends when idle. If the thread cannot start, the job runs on the
 * calling thread, because the store must still be able to flush and to stop (docs/internals/memory.md#memory-at-rest).
 */
export class WorkerRunner implements JobRunner {
  readonly #directory: string;
  readonly #log: LogSink;
  readonly #idleMs: number;
  readonly #file = workerFile();
  readonly #source = workerSource(this.#file);
  #thread: Promise<JobThread | undefined> | undefined;
  #ended: Promise<unknown> = Promise.resolve();
  #idleTimer: NodeJS.Timeout | undefined;

  /** `directory` holds the table files. */
  constructor(directory: string, log: LogSink, idleMs: number = IDLE_MS) {
    this.#directory = directory;
    this.#log = log;
    this.#idleMs = idleMs;
    // The package may be gone when this thread first needs the library.
    lz4();
  }

  run(job: Job, done: (result: JobResult) => void): void {
    clearTimeout(this.#idleTimer);
    const finish = (result: JobResult): void => {
      this.#idleTimer = setTimeout(() => void this.close(), this.#idleMs).unref();
      done(result);
    };
    this.#thread ??= this.#start();
    void this.#thread.then((thread) => {
      if (thread !== undefined) return thread.run(job, finish);
      this.#thread = undefined;
      setImmediate(() => finish(runJob(new DirectoryFiles(this.#directory), job)));
    });
  }

  /** Ends the thread, which must have no job. A later job starts another. */
  async close(): Promise<void> {
    clearTimeout(this.#idleTimer);
    const ending = this.#thread?.then((thread) => thread?.close());
    this.#thread = undefined;
    this.#ended = this.#ended.then(() => ending);
    await this.#ended;
  }

  async #start(): Promise<JobThread | undefined> {
    try {
      return await JobThread.start(this.#directory, this.#file, this.#source);
    } catch (error) {
      this.#log.log('warn', 'state-thread-failed', { why: String(error) });
      return undefined;
    }
  }
}
