import { binaryText, quote } from '@flotilla/base';
import { delayDrain } from '../../calls/pending.ts';
import type { Scope } from '../../calls/scope.ts';
import { sleep } from '../../calls/timer.ts';
import type { ClientCore } from '../../core/index.ts';
import { ClosedError, errorOf } from '../../errors.ts';
import { limitArguments } from '../../options/check.ts';
import { printError, warnOnce } from '../../warnings.ts';
import { SCHEDULES } from '../layout.ts';
import { type Planner, plannersOf } from '../planners.ts';
import { backoffMs, clusterNow } from '../time.ts';
import { ScheduleAdvancer } from './advance.ts';
import type { Declaration } from './declaration.ts';
import type { JobSchedule } from './types.ts';

const ERROR_PAUSE = { firstMs: 500, maxMs: 15_000 };

/** The schedules of each client, by the stored key of their record. */
const running = new WeakMap<ClientCore, Map<string, Schedule>>();

function keyOf({ keys }: Scope, name: string): string {
  return binaryText(keys.stored(SCHEDULES + name));
}

/** Closes the client's schedule with this name, if it has one. */
export function closeSchedule(scope: Scope, name: string): Promise<void> | undefined {
  return running.get(scope.core)?.get(keyOf(scope, name))?.close();
}

/** Runs the timer of a schedule in one process, in place of the client's earlier one with its name. No error ends it. */
export class Schedule implements JobSchedule {
  readonly #scope: Scope;
  readonly #declaration: Declaration;
  readonly #stopped = new AbortController();
  readonly #done: Promise<void>;
  /** The kinds of errors that have been printed since the last success. */
  readonly #printed = new Set<string>();
  /** The cluster's time before which nothing is lost if the schedule does not run. */
  #dueAt = 0;

  constructor(scope: Scope, declaration: Declaration) {
    this.#scope = scope;
    this.#declaration = declaration;
    const drain = (): Promise<void> => this.close();
    delayDrain(scope.core, drain, true);
    // `onError` is the application's code, so it runs outside the core.
    const ignoreClose = scope.core.onClosed((reason) => {
      void Promise.resolve().then(() => this.#report(errorOf(reason)));
    });
    const { name } = declaration;
    const key = keyOf(scope, name);
    const replaced = closeSchedule(scope, name);
    const schedules = running.get(scope.core) ?? new Map<string, Schedule>();
    running.set(scope.core, schedules.set(key, this));
    const planner: Planner = {
      hasRunningJobs: () => false,
      isWatching: () => false,
      dueAt: async () => this.#dueAt,
    };
    plannersOf(scope.core).add(planner);
    this.#done = this.#run(replaced).then(() => {
      if (schedules.get(key) === this) schedules.delete(key);
      delayDrain(scope.core, drain, false);
      plannersOf(scope.core).delete(planner);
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

  async #run(replaced: Promise<void> | undefined): Promise<void> {
    const scope = this.#scope;
    const { signal } = this.#stopped;
    const { payload } = this.#declaration;
    const advancer = new ScheduleAdvancer(scope, this.#declaration);
    // Its last transaction must not follow the first of this schedule.
    await replaced;
    let [failures, wasReplaced] = [0, false];
    // Even a schedule that is closed at once stores its declaration.
    do {
      let pauseMs: number;
      try {
        await payload.validation;
        const now = await clusterNow(scope);
        const startMs = scope.core.ports.clock.monoMs();
        const step = await advancer.advance(now);
        if (step.state === 'removed') return;
        if (wasReplaced && step.state === 'current') this.#warnOfReturn();
        wasReplaced = step.state === 'replaced';
        this.#dueAt = step.dueAt;
        const tookMs = Math.floor(scope.core.ports.clock.monoMs() - startMs);
        pauseMs = Math.max(0, step.wakeAt - now - tookMs);
        failures = 0;
        this.#printed.clear();
      } catch (error) {
        if (!scope.core.isEnded) this.#report(error);
        pauseMs = Math.min(backoffMs(scope, ERROR_PAUSE.firstMs, ++failures), ERROR_PAUSE.maxMs);
      }
      await sleep(scope.core, pauseMs, signal);
    } while (!signal.aborted && !scope.core.isEnded);
  }

  #warnOfReturn(): void {
    warnOnce(
      'FLOTILLA_SCHEDULE_RESUMED',
      `${this.#title} has the times and data of this process again, because no process with the later declaration runs: unless that was a rollback, declare the new ones here too`,
    );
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
    return `the schedule ${quote(this.#declaration.name)} in ${quote(this.#scope.keys.describe(''))}`;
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

limitArguments(Schedule.prototype, {
  async: { close: 0 },
  sync: {},
});
