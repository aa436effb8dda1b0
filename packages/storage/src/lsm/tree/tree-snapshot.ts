import {
  type StateSnapshot,
  type StateView,
  type TimerId,
  type Timers,
  ViewUnavailableError,
} from '@flotilla/ports';
import { storageTuning } from '../../limits.ts';
import type { TreeReader } from './tree-reader.ts';
import type { Version } from './version.ts';

/** Reads one version. It keeps replaced tables on disk, so it closes itself when it is not read for long. */
export class TreeSnapshot implements StateSnapshot {
  readonly #version: Version;
  readonly #reader: TreeReader;
  readonly #timers: Timers;
  readonly #closed: () => void;
  #idleTimer: TimerId;
  #closeReason: string | undefined;

  constructor(version: Version, reader: TreeReader, timers: Timers, closed: () => void) {
    this.#version = version;
    this.#reader = reader;
    this.#timers = timers;
    this.#closed = closed;
    this.#idleTimer = this.#watchIdle();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#keepAlive();
    return this.#reader.get(this.#version, key)?.slice();
  }

  scan(...[from, to, visit, options]: Parameters<StateView['scan']>): void {
    this.#keepAlive();
    this.#reader.scan(this.#version, from, to, options?.reverse === true, visit);
  }

  close(): void {
    this.#end('was closed');
  }

  evict(): void {
    this.#end('was closed to free disk space');
  }

  #end(reason: string): void {
    if (this.#closeReason !== undefined) return;
    this.#closeReason = reason;
    this.#timers.clear(this.#idleTimer);
    this.#closed();
  }

  #watchIdle(): TimerId {
    return this.#timers.set(storageTuning.snapshotIdleMsMax, () => this.#end('was not read for too long'));
  }

  #keepAlive(): void {
    if (this.#closeReason !== undefined)
      throw new ViewUnavailableError(`this snapshot of the state ${this.#closeReason}; open a new one`);
    this.#timers.clear(this.#idleTimer);
    this.#idleTimer = this.#watchIdle();
  }
}
