import type { Output } from '../../framework/output.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';

const nouns = {
  reading: 'points',
  sorting: 'shards',
  verifying: 'records',
  splitting: 'shards',
  loading: 'records',
} as const;

/** Shows the progress of each phase in which a restore point is verified and loaded. */
export class PointProgress {
  readonly #output: Output;
  #shown: { readonly phase: string; readonly progress: LoggedProgress } | undefined;

  constructor(output: Output) {
    this.#output = output;
  }

  update(phase: keyof typeof nouns, done: number, total: number): void {
    if (this.#shown?.phase !== phase)
      this.#shown = { phase, progress: new LoggedProgress(this.#output, phase, nouns[phase]) };
    this.#shown.progress.update(done, total, done);
  }

  clear(): void {
    this.#shown?.progress.clear();
  }
}
