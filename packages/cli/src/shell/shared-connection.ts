import { isDeepStrictEqual } from 'node:util';
import type { Db } from '@flotilla/client';
import { type Connections, ownConnections } from '../framework/connections.ts';
import type { Globals } from '../framework/globals.ts';

function settingsOf(
  { endpoints, clusterId, access, region, timeoutGiven }: Globals,
  timeoutMs: number,
): unknown {
  return { endpoints, clusterId, access, region, timeoutMs, timeoutGiven };
}

/** Lends one connection to successive commands. A command that needs other settings, or a second one, gets its own. */
export class SharedConnection implements Connections {
  readonly #settings: unknown;
  readonly #lent = new Set<Db>();
  #shared: Db | undefined;
  #closing = new AbortController();

  constructor(globals: Globals) {
    this.#settings = settingsOf(globals, globals.timeoutMs);
  }

  async open(globals: Globals, timeoutMs: number): Promise<Db> {
    this.#dropIfClosed();
    const mayShare = isDeepStrictEqual(settingsOf(globals, timeoutMs), this.#settings);
    const idle = this.#shared !== undefined && !this.#lent.has(this.#shared) ? this.#shared : undefined;
    const database = (mayShare ? idle : undefined) ?? (await this.#connect(globals, timeoutMs));
    if (mayShare) this.#shared ??= database;
    this.#lent.add(database);
    return database;
  }

  async release(database: Db): Promise<void> {
    this.#lent.delete(database);
    if (database !== this.#shared) await database.close();
  }

  /** Fails all calls and connection attempts in progress. The next command connects again. */
  close(reason?: unknown): void {
    for (const database of [this.#shared, ...this.#lent]) void database?.close();
    this.#shared = undefined;
    this.#closing.abort(reason);
    this.#closing = new AbortController();
  }

  /** After a switch of sites, the next command looks for the open cluster. */
  #dropIfClosed(): void {
    if (this.#shared?.signal.aborted !== true) return;
    if (!this.#lent.has(this.#shared)) void this.#shared.close();
    this.#shared = undefined;
  }

  #connect(globals: Globals, timeoutMs: number): Promise<Db> {
    const { signal } = this.#closing;
    return new Promise((resolve, reject) => {
      const abandon = (): void => reject(signal.reason);
      signal.addEventListener('abort', abandon);
      void ownConnections
        .open(globals, timeoutMs)
        .then((database) => (signal.aborted ? database.close() : resolve(database)), reject)
        .finally(() => signal.removeEventListener('abort', abandon));
    });
  }
}
