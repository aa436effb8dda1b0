import { realTimers } from '@flotilla/transport';

/** The real time within which `run` or `advance` must follow a call. It is below the default timeouts of test runners. */
const STALLED_MS = 2_000;

const MESSAGE =
  'the call was made outside cluster.run, where virtual time does not pass: use await cluster.run(async () => { ... })';

/** Ends a call with an error. It does nothing if the call has ended. */
export type FailCall = (message: string) => void;

/**
 * Fails the calls that are made while virtual time is stopped, unless it resumes soon. The timer keeps the process alive.
 * Otherwise Node.js would exit, and report only an unsettled promise.
 */
export class StalledCalls {
  readonly #calls: FailCall[] = [];
  #timer: unknown;

  add(fail: FailCall): void {
    this.#calls.push(fail);
    this.#timer ??= realTimers.setTimeout(() => {
      this.#timer = undefined;
      for (const each of this.#calls.splice(0)) each(MESSAGE);
    }, STALLED_MS);
  }

  clear(): void {
    if (this.#timer !== undefined) realTimers.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#calls.length = 0;
  }
}
