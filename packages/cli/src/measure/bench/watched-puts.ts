import type { Watch, WatchOptions } from '@flotilla/client';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import { keyPrefixes } from './operations.ts';

interface WatchedStore {
  put(key: Uint8Array, value: Uint8Array): Promise<{ readonly version: number }>;
  watch(options: WatchOptions): Watch;
}

/** Puts that complete when a watch has delivered their event. The watch starts with the first put. */
export class WatchedPuts {
  readonly #store: WatchedStore;
  readonly #timeoutMs: number;
  /** The latest version delivered for each key, because an event can arrive before the reply to its put. */
  readonly #delivered = new Map<string, number>();
  readonly #waiters = new Map<string, Set<() => void>>();
  readonly #decoder = new TextDecoder();
  #ready: Promise<string> | undefined;

  constructor(store: WatchedStore, timeoutMs: number) {
    this.#store = store;
    this.#timeoutMs = timeoutMs;
  }

  async put(key: Uint8Array, value: Uint8Array): Promise<void> {
    this.#ready ??= this.#start();
    await this.#ready;
    const { version } = await this.#store.put(key, value);
    await this.#eventOf(this.#decoder.decode(key), version);
  }

  #start(): Promise<string> {
    const watch = this.#store.watch({ prefix: keyPrefixes.watched });
    // After a failure, the waiting puts time out and the next put starts a new watch.
    this.#follow(watch).catch(() => {
      this.#ready = undefined;
    });
    return watch.ready;
  }

  async #follow(watch: Watch): Promise<void> {
    for await (const { key, version } of watch) {
      this.#delivered.set(key, version);
      for (const check of this.#waiters.get(key) ?? []) check();
    }
  }

  #eventOf(key: string, version: number): Promise<void> | undefined {
    const hasArrived = (): boolean => (this.#delivered.get(key) ?? 0) >= version;
    if (hasArrived()) return undefined;
    const waiters = this.#waiters.getOrInsert(key, new Set());
    return new Promise((resolve, reject) => {
      const stopWaiting = (): void => {
        clearTimeout(timer);
        waiters.delete(check);
        if (waiters.size === 0) this.#waiters.delete(key);
      };
      const timer = setTimeout(() => {
        stopWaiting();
        const message = `the event of a put did not arrive within ${this.#timeoutMs} ms: use fewer callers or a longer --timeout`;
        reject(
          new CommandFailure(message, ExitCode.unavailable, 'FLOTILLA_DEADLINE', {
            retry: 'never',
            outcome: 'unknown',
          }),
        );
      }, this.#timeoutMs);
      const check = (): void => {
        if (!hasArrived()) return;
        stopWaiting();
        resolve();
      };
      waiters.add(check);
    });
  }
}
