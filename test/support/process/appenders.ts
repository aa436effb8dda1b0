import type { Db } from '@flotilla/client';
import { type Call, type Outcome, operationLine } from '@flotilla/testkit';
import { flotilla } from './running.ts';
import { pause } from './waits.ts';

/**
 * Closed-loop writers that append unique ids to shared keys and record the times and outcome of each call.
 * `flotilla check` verifies the history.
 */

export interface AppendersOptions {
  readonly writers: number;
  readonly keys: readonly string[];
  /** Delay between a response and the writer's next append. Defaults to 0. */
  readonly restMs?: number;
}

export class Appenders {
  readonly #db: Db;
  readonly #options: AppendersOptions;
  /** The history so far, one operation a line. */
  readonly #lines: string[] = [];
  readonly #loops: Promise<void>[];
  /** Error counts by code and outcome, for failure reports. */
  readonly refusals = new Map<string, number>();
  /** The highest latency of an acknowledged append. */
  slowestMs = 0;
  #acknowledged = 0;
  #unknownOutcomes = 0;
  #stopping = false;
  #watchers: { readonly atLeast: number; readonly resolve: () => void }[] = [];

  constructor(db: Db, options: AppendersOptions) {
    this.#db = db;
    this.#options = options;
    this.#loops = Array.from({ length: options.writers }, (_, writer) => this.#loop(writer));
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  get doubtful(): number {
    return this.#unknownOutcomes;
  }

  /** Resolves after `count` more appends are acknowledged. */
  more(count: number): Promise<void> {
    return new Promise((resolve) => {
      this.#watchers.push({ atLeast: this.#acknowledged + count, resolve });
    });
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#loops);
  }

  /** Reads every key and checks the history. Returns the violations, if any. */
  async check(): Promise<string[]> {
    for (const key of this.#options.keys) {
      const invokedMs = performance.now();
      const record = await this.#db.get(key);
      const outcome: Outcome =
        record === undefined
          ? { kind: 'absent' }
          : { kind: 'found', value: record.text(), version: record.version };
      this.#record('reader', key, { kind: 'get' }, invokedMs, outcome);
    }
    const { code, out, err } = await flotilla(['check', '-'], { input: this.#lines.join('\n') });
    return code === 0 ? [] : [out, err].filter((text) => text !== '');
  }

  #record(client: string, key: string, call: Call, invokedAt: number, outcome: Outcome): void {
    const respondedAt = performance.now();
    this.#lines.push(operationLine({ client, key, call, invokedAt, respondedAt, outcome }));
  }

  async #loop(writer: number): Promise<void> {
    const { keys, restMs = 0 } = this.#options;
    for (let number = 0; !this.#stopping; number++) {
      const key = keys[(number * 7 + writer * 11) % keys.length] as string;
      const call: Call = { kind: 'append', value: `w${writer}-${number};` };
      if (restMs > 0) await pause(restMs);
      const invokedMs = performance.now();
      try {
        const { version } = await this.#db.append(key, call.value);
        this.#record(`w${writer}`, key, call, invokedMs, { kind: 'ok', version });
        this.slowestMs = Math.max(this.slowestMs, performance.now() - invokedMs);
        this.#acknowledged += 1;
        this.#notifyWatchers();
      } catch (error) {
        const { code, outcome } = error as { code?: string; outcome?: string };
        if (outcome !== 'unknown' && outcome !== 'not-applied') throw error;
        if (outcome === 'unknown') this.#unknownOutcomes += 1;
        this.#record(`w${writer}`, key, call, invokedMs, { kind: outcome });
        this.refusals.set(`${code} ${outcome}`, (this.refusals.get(`${code} ${outcome}`) ?? 0) + 1);
        // A failing test closes its client. Calls then fail immediately, so looping would starve all timers.
        if (code === 'FLOTILLA_CLOSED') return;
      }
    }
  }

  #notifyWatchers(): void {
    const due = this.#watchers.filter(({ atLeast }) => this.#acknowledged >= atLeast);
    if (due.length === 0) return;
    this.#watchers = this.#watchers.filter((watcher) => !due.includes(watcher));
    for (const { resolve } of due) resolve();
  }
}
