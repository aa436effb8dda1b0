import { delayDrain } from '../../calls/pending.ts';
import type { Scope } from '../../calls/scope.ts';
import { sleep } from '../../calls/timer.ts';
import { ClosedError, errorOf } from '../../errors.ts';
import { printError } from '../../warnings.ts';
import { backoffMs, clusterNow } from '../time.ts';
import { ScheduleAdvancer } from './advance.ts';
import type { Declaration } from './declaration.ts';
import type { JobSchedule } from './types.ts';

/** Between distant occurrences, a schedule still notices a changed clock, a denial, and the start of its previous job. */
const PAUSE_MS_MAX = 60_000;
const ERROR_PAUSE = { firstMs: 500, maxMs: 15_000 };

/** Runs the timer of a schedule in one process. Only a close ends it. */
export class Schedule implements JobSchedule {
  readonly #scope: Scope;
  readonly #declaration: Declaration;
  readonly #stopped = new AbortController();
  readonly #done: Promise<void>;
  /** The kinds of errors that have been printed since the last success. */
  readonly #printed = new Set<string>();

  constructor(scope: Scope, declaration: Declaration) {
    this.#scope = scope;
    this.#declaration = declaration;
    const drain = (): Promise<void> => this.close();
    delayDrain(scope.core, drain, true);
    // `onError` is the application's code, so it runs outside the core.
    const ignoreClose = scope.core.onClosed((reason) => {
      void Promise.resolve().then(() => this.#report(errorOf(reason)));
    });
    this.#done = this.#run().then(() => {
      delayDrain(scope.core, drain, false);
      ignoreClose();
    });
  }

  close(): Promise<void> {
    this.#stopped.abort();
    return this.#done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const scope = this.#scope;
    const { signal } = this.#stopped;
    const { recurrence, payload } = this.#declaration;
    const advancer = new ScheduleAdvancer(scope, this.#declaration);
    for (let failures = 0; !signal.aborted && !scope.core.isEnded;) {
      let pauseMs: number;
      try {
        await payload.validation;
        const now = await clusterNow(scope);
        const startMs = scope.core.ports.clock.monoMs();
        await advancer.advance(now);
        const tookMs = Math.floor(scope.core.ports.clock.monoMs() - startMs);
        pauseMs = Math.max(0, Math.min(recurrence.next(now) - now - tookMs, PAUSE_MS_MAX));
        failures = 0;
        this.#printed.clear();
      } catch (error) {
        if (!scope.core.isEnded) this.#report(error);
        pauseMs = Math.min(backoffMs(scope, ERROR_PAUSE.firstMs, ++failures), ERROR_PAUSE.maxMs);
      }
      await sleep(scope.core, pauseMs, signal);
    }
  }

  #report(error: unknown): void {
    if (error instanceof ClosedError) return;
    const { onError } = this.#declaration;
    if (this.#scope.core.isEnded)
      printError('FLOTILLA_SCHEDULE_ERROR', `${this.#title} has ended with its client: ${String(error)}`);
    if (onError === undefined) this.#print(error);
    // If `onError` fails, the error is printed after all.
    else (async () => onError(error))().catch(() => this.#print(error));
  }

  get #title(): string {
    return `the schedule ${JSON.stringify(this.#declaration.name)} in "${this.#scope.keys.describe('')}"`;
  }

  #print(error: unknown): void {
    const kind = error instanceof Error ? error.name : '';
    if (this.#scope.core.isEnded || this.#printed.has(kind)) return;
    this.#printed.add(kind);
    printError(
      'FLOTILLA_SCHEDULE_ERROR',
      `${this.#title} cannot add jobs, and keeps trying: ${String(error)}`,
    );
  }
}
