import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { UsageError } from '@flotilla/base';
import { addressSpace } from '../../datadir/process-limits.ts';
import type { Job, JobResult, JobRunner } from './jobs.ts';

/** V8 ends the process if it cannot reserve the address space of a thread. */
const FREE_ADDRESS_BYTES_MIN = 2 ** 28;
/** The thread of any version answers it once it has loaded all its code. */
const EMPTY_JOB: Job = { kind: 'remove', numbers: [] };

/** Returns the entry point of the thread. Throws if it is missing. */
export function workerFile(): URL {
  // An application that is bundled as CommonJS has no URL.
  const file = import.meta.url && new URL(`state-worker${extname(import.meta.url)}`, import.meta.url);
  if (file && existsSync(file)) return file;
  throw new UsageError(
    'the storage cannot find the file of its thread, so it was probably bundled: mark the package "flotilla" as external',
  );
}

/** Identifies the code of the thread: in the package, the entry point imports files that are named by their hashes. */
export function workerSource(file: URL): string {
  return readFileSync(file, 'utf8');
}

/** A worker thread for jobs, which keeps the process alive only during a job. An exception in a job ends the process. */
export class JobThread implements JobRunner {
  readonly #worker: Worker;

  private constructor(worker: Worker) {
    this.#worker = worker;
  }

  /** Rejects if the thread cannot start or load its code, or if `file` no longer contains `source`. */
  static async start(directory: string, file: URL, source: string): Promise<JobThread> {
    checkUnchanged(file, source);
    if (addressSpace().freeBytes < FREE_ADDRESS_BYTES_MIN) throw new Error('ulimit -v is too low');
    const worker = new Worker(file, {
      workerData: directory,
      // A worker refuses some options of the process. The conditions select the sources in a checkout.
      execArgv: process.execArgv.filter(
        (option, at, all) => option.startsWith('--conditions') || all[at - 1] === '--conditions',
      ),
      // The default code range would reserve far more address space.
      resourceLimits: { maxYoungGenerationSizeMb: 8, codeRangeSizeMb: 32 },
    });
    try {
      worker.postMessage(EMPTY_JOB);
      await once(worker, 'message');
      checkUnchanged(file, source);
      return new JobThread(worker);
    } catch (error) {
      await worker.terminate();
      throw error;
    }
  }

  run(job: Job, done: (result: JobResult) => void): void {
    this.#worker.ref();
    this.#worker.once('message', (result: JobResult) => {
      this.#worker.unref();
      done(result);
    });
    this.#worker.postMessage(job, job.kind === 'write' ? [job.entries.buffer] : []);
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }
}

function checkUnchanged(file: URL, source: string): void {
  if (workerSource(file) !== source)
    throw new Error(
      'another version of the package was installed while the store was running: restart the store',
    );
}
