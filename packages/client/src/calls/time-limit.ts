import type { ClientCore } from '../core/index.ts';
import { Deadline } from '../core/retry/deadline.ts';
import { DeadlineError } from '../errors.ts';
import { type CallOptions, timeoutOf } from '../promise-operations.ts';

/** Spreads the timeout of one call over the calls that it makes in turn. */
export class TimeLimit {
  readonly #core: ClientCore;
  readonly #signal: AbortSignal | undefined;
  readonly #deadline: Deadline;
  readonly #describe: () => string;

  /** `describe` returns the message for a timeout between two calls. */
  constructor(core: ClientCore, options: CallOptions, describe: () => string) {
    this.#core = core;
    this.#signal = options.signal;
    this.#deadline = new Deadline(core, core.deadlineMs(timeoutOf(options)));
    this.#describe = describe;
  }

  attemptFailed(): void {
    this.#deadline.attemptFailed();
  }

  /** Returns the options for the next call. Throws `DeadlineError` if no time is left. */
  next(): CallOptions & { readonly timeout: number } {
    const timeout = Math.ceil(this.#deadline.atMs - this.#core.ports.clock.monoMs());
    if (timeout <= 0) throw new DeadlineError(this.#describe());
    return this.#signal === undefined ? { timeout } : { timeout, signal: this.#signal };
  }
}
