import { fileProblemOf, type StoreId } from '@flotilla/base';
import type { LogSink, Timers } from '@flotilla/ports';
import type { StatusProblem } from '@flotilla/wire';
import { isDescriptorShortage } from './descriptor-shortage.ts';

const CHECK_INTERVAL_MS = 5_000;

/** Each check throws what a start would throw. Its name completes "because of its …". */
export type StartChecks = Readonly<Record<string, () => unknown>>;

export interface StartMonitorOptions {
  readonly storeId: StoreId;
  readonly checks: StartChecks;
  readonly timers: Timers;
  readonly log: LogSink;
}

/** Reports the files that a running store does not miss, but with which its next start would fail. */
export class StartMonitor {
  readonly #options: StartMonitorOptions;
  readonly #problems = new Map<string, StatusProblem>();

  /** Checks until the timers stop. */
  constructor(options: StartMonitorOptions) {
    this.#options = options;
    this.#schedule();
  }

  conditions(): readonly StatusProblem[] {
    return [...this.#problems.values()];
  }

  #schedule(): void {
    this.#options.timers.set(CHECK_INTERVAL_MS, () => void this.#check());
  }

  async #check(): Promise<void> {
    for (const [subject, check] of Object.entries(this.#options.checks)) {
      try {
        await check();
        this.#problems.delete(subject);
      } catch (error) {
        // A lack of descriptors says nothing about the file.
        if (!isDescriptorShortage(fileProblemOf(error))) this.#report(subject, error as Error);
      }
    }
    this.#schedule();
  }

  #report(subject: string, error: Error): void {
    const { storeId, log } = this.#options;
    const what = `store ${storeId} would fail its next start because of its ${subject}`;
    const evidence = fileProblemOf(error)?.text ?? error.message.replaceAll('\n', '; ');
    if (this.#problems.get(subject)?.evidence !== evidence)
      log.log('warn', 'next-start-fails', { what, evidence });
    const next = 'correct this before the store stops; it keeps serving, and checks again every 5 s';
    this.#problems.set(subject, { severity: 'warning', what, evidence, next, command: '' });
  }
}
