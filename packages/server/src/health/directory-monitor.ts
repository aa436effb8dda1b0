import { type StoreId, shell } from '@flotilla/base';
import type { LogSink, Timers } from '@flotilla/ports';
import type { DirectoryHealth } from '@flotilla/storage';
import type { StatusProblem } from '@flotilla/wire';

const CHECK_INTERVAL_MS = 500;

export interface DirectoryMonitorOptions {
  readonly storeId: StoreId;
  readonly health: DirectoryHealth;
  readonly timers: Timers;
  readonly log: LogSink;
  readonly onFatal: (reason: string) => void;
}

/** Checks the data directory until the timers stop. Every commit checks its own file, but an idle store makes none. */
export class DirectoryMonitor {
  readonly #options: DirectoryMonitorOptions;
  #conditions: readonly StatusProblem[] = [];

  constructor(options: DirectoryMonitorOptions) {
    this.#options = options;
    this.#schedule();
  }

  conditions(): readonly StatusProblem[] {
    return this.#conditions;
  }

  #schedule(): void {
    this.#options.timers.set(CHECK_INTERVAL_MS, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { health, log, onFatal } = this.#options;
    const fault = health.fileFault();
    if (fault !== undefined) {
      onFatal(fault);
      return;
    }
    const conditions = await this.#warnings();
    for (const { what, evidence } of conditions) {
      const isNew = !this.#conditions.some((known) => known.what === what);
      if (isNew) log.log('warn', 'data-directory-warning', { what, evidence });
    }
    this.#conditions = conditions;
    this.#schedule();
  }

  async #warnings(): Promise<StatusProblem[]> {
    const { storeId, health } = this.#options;
    const warnings: StatusProblem[] = [];
    const addressSpace = health.addressSpaceWarning();
    if (addressSpace !== undefined) {
      warnings.push({
        severity: 'warning',
        what: `store ${storeId} is close to its address space limit`,
        evidence: addressSpace,
        next: 'restart it with a higher limit; it stops when its data no longer fits',
        command: '',
      });
    }
    const identity = await health.identityWarning();
    if (identity !== undefined) {
      warnings.push({
        severity: 'warning',
        what: `store ${storeId} has no valid identity file and cannot be restarted`,
        evidence: identity,
        next: 'put the original file back, or move the replicas to other stores before stopping this one',
        command: shell`flotilla drain ${storeId}`,
      });
    }
    return warnings;
  }
}
