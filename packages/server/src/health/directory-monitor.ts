import { type StoreId, shell } from '@flotilla/base';
import type { LogSink, Timers } from '@flotilla/ports';
import type { DirectoryHealth } from '@flotilla/storage';
import type { StatusProblem } from '@flotilla/wire';

const CHECK_INTERVAL_MS = 500;

export interface DirectoryMonitorOptions {
  readonly storeId: StoreId;
  readonly health: Pick<DirectoryHealth, keyof DirectoryHealth>;
  readonly timers: Timers;
  readonly log: LogSink;
  readonly onFatal: (reason: string) => void;
}

/**
 * Checks the data directory until the timers stop. Every commit checks its own file, but an idle store makes none.
 * Only proof that data changed stops the store. An error in a check is reported, and the check is repeated.
 */
export class DirectoryMonitor {
  readonly #options: DirectoryMonitorOptions;
  #conditions: readonly StatusProblem[] = [];
  #checkFailure: StatusProblem | undefined;

  constructor(options: DirectoryMonitorOptions) {
    this.#options = options;
    this.#schedule();
  }

  conditions(): readonly StatusProblem[] {
    return this.#checkFailure === undefined ? this.#conditions : [...this.#conditions, this.#checkFailure];
  }

  #schedule(): void {
    this.#options.timers.set(CHECK_INTERVAL_MS, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { health, onFatal } = this.#options;
    const fault = health.fileFault();
    if (fault !== undefined) {
      onFatal(fault);
      return;
    }
    let checkError = health.checkError();
    try {
      this.#setConditions(await this.#warnings());
    } catch (error) {
      checkError ??= error as Error;
    }
    this.#setCheckError(checkError);
    this.#schedule();
  }

  #setConditions(conditions: readonly StatusProblem[]): void {
    for (const { what, evidence } of conditions) {
      const isNew = !this.#conditions.some((known) => known.what === what);
      if (isNew) this.#options.log.log('warn', 'data-directory-warning', { what, evidence });
    }
    this.#conditions = conditions;
  }

  #setCheckError(error: Error | undefined): void {
    const { storeId, log } = this.#options;
    if (error?.message === this.#checkFailure?.evidence) return;
    if (error === undefined) {
      log.log('info', 'data-directory-check-recovered', {});
      this.#checkFailure = undefined;
      return;
    }
    log.log('warn', 'data-directory-check-failed', { error, stack: error.stack });
    this.#checkFailure = {
      severity: 'warning',
      what: `store ${storeId} cannot check its data directory`,
      evidence: error.message,
      next:
        'check its disk, permissions and resource limits; it keeps serving and repeats the check, and its log has the ' +
        'stack under data-directory-check-failed',
      command: '',
    };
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
