import { quote } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import { printError, warn } from '../warnings.ts';
import { errorText } from './error-text.ts';
import type { FailedAttempt, WorkOptions } from './types.ts';

const PERIOD_MS = 60_000;
const WARNINGS_PER_PERIOD = 20;

interface Period {
  readonly untilMs: number;
  readonly printed: Set<string>;
}

/** Passes the errors of one worker to `onError`, or prints them. */
export class Reporter {
  readonly #scope: Scope;
  readonly #onError: WorkOptions['onError'];
  /** By the source of the errors, so that failing jobs do not hide the worker's own errors. */
  readonly #periods = new Map<string, Period>();

  constructor(scope: Scope, onError: WorkOptions['onError']) {
    this.#scope = scope;
    this.#onError = onError;
  }

  report(error: unknown, job?: FailedAttempt): void {
    const onError = this.#onError;
    if (onError === undefined) this.#print(job === undefined ? 'a worker' : 'a job', error);
    else (async () => onError(error, job))().catch((thrown) => this.#print('onError', thrown));
  }

  /** Prints the error even if `onError` receives it, because that function cannot tell it from a transient one. */
  reportStop(error: unknown): void {
    printError(
      'FLOTILLA_QUEUE_STOPPED',
      `a worker of ${quote(this.#queue)} has stopped, and runs no more jobs until you call work() again: ${errorText(error)}`,
    );
    if (this.#onError !== undefined) this.report(error);
  }

  get #queue(): string {
    return this.#scope.keys.describe('');
  }

  #print(source: string, error: unknown): void {
    const nowMs = this.#scope.core.ports.clock.monoMs();
    let period = this.#periods.get(source);
    if (period === undefined || period.untilMs <= nowMs) {
      period = { untilMs: nowMs + PERIOD_MS, printed: new Set() };
      this.#periods.set(source, period);
    }
    const { printed } = period;
    const text = errorText(error);
    if (printed.has(text) || printed.size === WARNINGS_PER_PERIOD) return;
    const isLast = printed.add(text).size === WARNINGS_PER_PERIOD;
    const note = isLast ? ' (further errors are omitted for up to a minute: use onError to receive all)' : '';
    warn('FLOTILLA_QUEUE_ERROR', `${source} failed in ${quote(this.#queue)}: ${text}${note}`);
  }
}
