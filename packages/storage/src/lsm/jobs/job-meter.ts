import type { Job, JobResult, JobRunner } from './jobs.ts';

const names = { write: 'flush', merge: 'merge', check: 'merge', remove: 'remove' } as const;

/** Counts the output and the failures of another runner's jobs. */
export class JobMeter implements JobRunner {
  readonly writtenBytes = { flush: 0, merge: 0, remove: 0 };
  readonly failures = { flush: 0, merge: 0, remove: 0 };
  lastMessage = '';
  /** The latest system error in a flush, a merge or a removal. A new object for each. */
  lastFailure: { readonly message: string; readonly isDiskFull?: boolean } | undefined;
  readonly #runner: JobRunner;

  constructor(runner: JobRunner) {
    this.#runner = runner;
  }

  run(job: Job, done: (result: JobResult) => void): void {
    const name = names[job.kind];
    this.#runner.run(job, (result) => {
      if (result.kind === 'done') this.writtenBytes[name] += result.written?.info.bytes ?? 0;
      else {
        this.failures[name]++;
        this.lastMessage = result.message;
        if (job.kind !== 'check' && (result.kind === 'failed' || result.isSystemError))
          this.lastFailure = { ...result };
      }
      done(result);
    });
  }
}
