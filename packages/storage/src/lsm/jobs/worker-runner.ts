import { existsSync } from 'node:fs';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { UsageError } from '@flotilla/base';
import type { Job, JobResult, JobRunner } from './jobs.ts';

/** Returns the entry point of the thread. Throws if it is missing, which would otherwise end the process later. */
export function workerFile(): URL {
  // An application that is bundled as CommonJS has no URL.
  const file = import.meta.url && new URL(`state-worker${extname(import.meta.url)}`, import.meta.url);
  if (file && existsSync(file)) return file;
  throw new UsageError(
    'the storage cannot find the file of its thread, so it was probably bundled: mark the package "flotilla" as external',
  );
}

/** Runs jobs on a worker thread, which keeps the process alive only during a job. */
export class WorkerRunner implements JobRunner {
  readonly #worker: Worker;

  /** `directory` holds the table files. */
  constructor(directory: string) {
    this.#worker = new Worker(workerFile(), {
      workerData: directory,
      // A worker refuses some options of the process. The conditions select the sources in a checkout.
      execArgv: process.execArgv.filter(
        (option, at, all) => option.startsWith('--conditions') || all[at - 1] === '--conditions',
      ),
      // The default code range would reserve far more address space.
      resourceLimits: { maxYoungGenerationSizeMb: 8, codeRangeSizeMb: 32 },
    });
    this.#worker.unref();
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
