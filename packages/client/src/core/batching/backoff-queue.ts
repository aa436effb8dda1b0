import type { TimerId } from '@flotilla/ports';
import type { Operation } from '../operations/operation.ts';
import type { ClientPorts } from '../options.ts';
import { OperationQueue } from './operation-queue.ts';

/** Holds operations until their `retryAtMs`, with one timer for all of them. */
export class BackoffQueue {
  readonly #ports: ClientPorts;
  readonly #retry: (operation: Operation) => void;
  readonly #queue = new OperationQueue();
  #timer: TimerId | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;

  constructor(ports: ClientPorts, retry: (operation: Operation) => void) {
    this.#ports = ports;
    this.#retry = retry;
  }

  push(operation: Operation): void {
    this.#queue.push(operation);
    this.#arm(operation.retryAtMs);
  }

  each(visit: (operation: Operation) => void): void {
    this.#queue.each(visit);
  }

  retryDue(): void {
    this.clearTimer();
    const now = this.#ports.clock.monoMs();
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const operation of this.#queue.takeAll()) {
      if (operation.retryAtMs <= now) {
        this.#retry(operation);
        continue;
      }
      this.#queue.push(operation);
      if (operation.retryAtMs < earliestMs) earliestMs = operation.retryAtMs;
    }
    this.#arm(earliestMs);
  }

  clearTimer(): void {
    if (this.#timer !== undefined) this.#ports.timers.clear(this.#timer);
    this.#timer = undefined;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
  }

  #arm(atMs: number): void {
    if (atMs >= this.#timerAtMs) return;
    this.clearTimer();
    this.#timerAtMs = atMs;
    this.#timer = this.#ports.timers.set(atMs - this.#ports.clock.monoMs(), () => this.retryDue());
  }
}
