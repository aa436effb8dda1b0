import type { Output } from '../output.ts';
import { Progress, progressLine } from './progress.ts';

const LOG_INTERVAL_MS = 10_000;

/** Counts records, unless `noun` says otherwise. Without a terminal, as in a Kubernetes job, it prints a line from time to time. */
export class LoggedProgress extends Progress {
  readonly #output: Output;
  readonly #event: string;
  readonly #noun: string;
  #loggedAtMs = 0;

  constructor(output: Output, event: string, noun = 'records') {
    super(output, noun);
    this.#noun = noun;
    this.#output = output;
    this.#event = event;
  }

  override update(done: number, total: number, count: number): void {
    super.update(done, total, count);
    const output = this.#output;
    const { elapsedMs } = this;
    if (output.showsProgress || elapsedMs - this.#loggedAtMs < LOG_INTERVAL_MS) return;
    this.#loggedAtMs = elapsedMs;
    output.note(
      output.json
        ? JSON.stringify({ event: this.#event, [this.#noun]: count, share: done / Math.max(total, 1) })
        : `${this.#event}: ${progressLine({ done, total, count, elapsedMs }, this.#noun, output.progressColumns)}`,
    );
  }
}
