import type { Job, JobResult, JobRunner } from './jobs.ts';

const names = { write: 'flush', merge: 'merge', remove: 'remove' } as const;

/** Counts the output and the failures of another runner's jobs. */
export class JobMeter implements JobRunner {
  readonly writtenBytes = { flush: 0, merge: 0, remove: 0 };
  readonly failures = { flush: 0, merge: 0, remove: 0 };
  /** A new object for every failure. */
  lastFailure: Extract<JobResult, { kind: 'failed' }> | undefined;
  readonly #runner: JobRunner;

  constructor(runner: JobRunner) {
    this.#runner = runner;
  }

  run(job: Job, done: (result: JobResult) => void): void {
    const name = names[job.kind];
    this.#runner.run(job, (result) => {
      if (result.kind === 'done') this.writtenBytes[name] += result.written?.info.bytes ?? 0;
      if (result.kind === 'failed') {
        this.failures[name]++;
        this.lastFailure = { ...result };
      }
      done(result);
    });
  }
}
