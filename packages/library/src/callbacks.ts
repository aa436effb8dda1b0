import type { LogSink } from '@flotilla/ports';
import type { NodeOptions } from './api.ts';

type Listeners = Pick<NodeOptions, 'onApplied' | 'onLeader'>;

/** Runs the application's callbacks in order, after the host has returned, and logs their failures. */
export class Callbacks {
  /** Undefined if the application has no such callback. */
  readonly onApplied: Listeners['onApplied'];
  readonly #onLeader: Listeners['onLeader'];
  readonly #log: LogSink;
  #leadership: AbortController | undefined;

  constructor({ onApplied, onLeader }: Listeners, log: LogSink) {
    this.#log = log;
    this.#onLeader = onLeader;
    this.onApplied = onApplied && ((...args) => this.#defer('onApplied', () => onApplied(...args)));
  }

  onLeadership(leads: boolean): void {
    const former = this.#leadership;
    const current = leads ? new AbortController() : undefined;
    this.#leadership = current;
    if (former !== undefined) this.#defer('onLeader', () => former.abort());
    if (current !== undefined) this.#defer('onLeader', () => this.#onLeader?.(current.signal));
  }

  #defer(callback: string, run: () => unknown): void {
    Promise.resolve()
      .then(run)
      .catch((error: unknown) => this.#log.log('error', 'callback-failed', { callback, error }));
  }
}
