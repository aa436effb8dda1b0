import type { DiskStateStore } from '../lsm/disk/disk-state-store.ts';
import type { SegmentedLogStore } from '../wal/segmented-log-store.ts';
import { DataDirectoryError } from './errors.ts';
import { identityStamp, readIdentity } from './identity.ts';

/** The fraction of a map at which a warning is due if the map cannot grow. */
const MAP_WARNING_FRACTION = 0.75;

/** Checks of an open data directory, for periodic use. */
export class DirectoryHealth {
  readonly #path: string;
  readonly #incarnation: string;
  readonly #log: SegmentedLogStore;
  readonly #state: DiskStateStore;
  /** Of the identity file when it was last found valid. */
  #validStamp: string | undefined;

  constructor(path: string, incarnation: string, log: SegmentedLogStore, state: DiskStateStore) {
    this.#path = path;
    this.#incarnation = incarnation;
    this.#log = log;
    this.#state = state;
  }

  /** Describes a data file that another process has changed. The store must then stop. */
  fileFault(): string | undefined {
    const { environment, tableGuard } = this.#state;
    return (this.#log.fileFault() ?? environment.file.check() ?? tableGuard.check())?.message;
  }

  /** Why the latest `fileFault` could not check everything. This says nothing about the data. */
  checkError(): Error | undefined {
    const { environment, tableGuard } = this.#state;
    return this.#log.checkError ?? environment.file.checkError ?? tableGuard.checkError;
  }

  /** Returns a warning if the memory map is nearly full, and the address space limit does not allow a larger one. */
  addressSpaceWarning(): string | undefined {
    return this.#state.environment.growthFault(MAP_WARNING_FRACTION)?.message;
  }

  /**
   * Returns a warning if the identity file would prevent a restart. The running store does not need it. Rejects if
   * it cannot be read.
   */
  async identityWarning(): Promise<string | undefined> {
    const stamp = identityStamp(this.#path);
    if (stamp !== undefined && stamp === this.#validStamp) return undefined;
    const name = `identity.json in ${this.#path}`;
    try {
      const file = await readIdentity(this.#path);
      if (file === undefined) return `${name} was deleted or moved`;
      if (file.identity.incarnation !== this.#incarnation) return `${name} was replaced`;
      this.#validStamp = stamp;
      return undefined;
    } catch (cause) {
      if (cause instanceof DataDirectoryError && cause.problem !== 'unreadable') return `${name} is invalid`;
      throw cause;
    }
  }
}
