import type { Output } from '../output.ts';
import { Progress, progressLine } from './progress.ts';

const LOG_INTERVAL_MS = 5_000;

/** The phases of a command share the interval. Otherwise a series of short phases would print nothing. */
const loggedAtMs = new WeakMap<Output, number>();

/** Counts records, unless `noun` says otherwise. Without a terminal, as in a Kubernetes job, it prints a line from time to time. */
export class LoggedProgress extends Progress {
  readonly #output: Output;
  readonly #event: string;
  readonly #noun: string;

  constructor(output: Output, event: string, noun = 'records') {
    super(output, noun);
    this.#noun = noun;
    this.#output = output;
    this.#event = event;
    if (!loggedAtMs.has(output)) loggedAtMs.set(output, performance.now());
  }

  override update(done: number, total: number, count: number): void {
    super.update(done, total, count);
    const output = this.#output;
    const nowMs = performance.now();
    if (output.showsProgress || nowMs - (loggedAtMs.get(output) ?? 0) < LOG_INTERVAL_MS) return;
    loggedAtMs.set(output, nowMs);
    const { elapsedMs } = this;
    output.note(
      output.json
        ? JSON.stringify({ event: this.#event, [this.#noun]: count, share: done / Math.max(total, 1) })
        : `${this.#event}: ${progressLine({ done, total, count, elapsedMs }, this.#noun, output.progressColumns)}`,
    );
  }
}
