import type { ClientRouter } from '../rpc/client-router.ts';
import type { StoreContext } from './context.ts';

const POLL_MS = 50;

/** Prepares a graceful shutdown: rejects new clients, transfers leadership and waits for requests in flight. */
export class Drain {
  readonly #context: StoreContext;
  readonly #clients: ClientRouter;
  readonly #waiters: (() => void)[] = [];
  #state: 'idle' | 'draining' | 'drained' = 'idle';

  constructor(context: StoreContext, clients: ClientRouter) {
    this.#context = context;
    this.#clients = clients;
  }

  get hasStarted(): boolean {
    return this.#state !== 'idle';
  }

  /** Starts to drain the store. Later calls join the first one and share its timeout. */
  start(timeoutMs: number, done: () => void): void {
    if (this.#state === 'drained') {
      done();
      return;
    }
    this.#waiters.push(done);
    if (this.#state === 'draining') return;
    this.#state = 'draining';
    this.#clients.beginDrain();
    this.#poll(this.#context.now(), timeoutMs);
  }

  #poll(startMs: number, timeoutMs: number): void {
    const { host, now, isStopped, timers } = this.#context;
    // Repeated on every poll, because a transfer can fail and the store can win another election.
    const leadsNothing = host.drain();
    const isTimedOut = now() - startMs > timeoutMs;
    if (isStopped() || isTimedOut || (leadsNothing && this.#clients.inFlight === 0)) {
      this.#state = 'drained';
      for (const done of this.#waiters.splice(0)) done();
    } else {
      timers.set(POLL_MS, () => this.#poll(startMs, timeoutMs));
    }
  }
}
