import { backoffMs } from '@flotilla/base';
import { CommandFailure, failureOf } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import { type StoreEvent, type StoreExit, type StoreLaunch, StoreProcess } from './store-process.ts';

const RESTART_MS_MIN = 250;
const RESTART_MS_MAX = 5_000;
/** Uptime after which the restart backoff resets. */
const STABLE_MS = 10_000;

export interface SupervisorOptions {
  readonly stores: readonly StoreLaunch[];
  readonly output: Output;
  /** Asks a store to shut down. It is killed if it still runs after `graceMs`. */
  readonly stopStore: (store: StoreProcess) => void;
  readonly graceMs: number;
  readonly onEvent: (store: StoreProcess, event: StoreEvent) => void;
  /** Called for every exit, also during a stop. */
  readonly onExit: (store: StoreProcess, exit: StoreExit) => void;
}

/** Starts, restarts and stops store processes, for `flotilla dev` and `flotilla store --processes`. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  /** The latest process of each store, by ID. */
  readonly #stores = new Map<string, StoreProcess>();
  readonly #restarts = new Map<string, number>();
  readonly #stopping = new AbortController();
  readonly #allExited = Promise.withResolvers<void>();
  #failure: unknown;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  get stores(): readonly StoreProcess[] {
    return [...this.#stores.values()];
  }

  /** Aborts when a stop begins. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  /** The first error that was passed to `stop`. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Starts the stores. Resolves when all have exited after `stop`. */
  run(): Promise<void> {
    for (const launch of this.#options.stores) this.#start(launch);
    return this.#allExited.promise;
  }

  /** Starts a store that has exited again, after a backoff. */
  restart({ launch, startedMs }: StoreProcess): void {
    const restarts = performance.now() - startedMs > STABLE_MS ? 0 : (this.#restarts.get(launch.id) ?? 0);
    this.#restarts.set(launch.id, restarts + 1);
    setTimeout(() => this.#startAgain(launch), backoffMs(restarts, RESTART_MS_MIN, RESTART_MS_MAX));
  }

  stop(failure?: unknown): void {
    this.#failure ??= failure;
    if (this.stopping.aborted) return;
    this.#stopping.abort();
    for (const store of this.stores) if (store.running) this.#options.stopStore(store);
    setTimeout(() => this.signal('SIGKILL'), this.#options.graceMs).unref();
    this.#checkStopped();
  }

  signal(signal: NodeJS.Signals): void {
    for (const store of this.stores) store.signal(signal);
  }

  /** Prints an event to standard output. */
  async report(event: StoreEvent, text: string): Promise<void> {
    const { output } = this.#options;
    await (output.json ? output.value(event) : output.line(text));
    await output.flush();
  }

  #start(launch: StoreLaunch): StoreProcess {
    const store: StoreProcess = new StoreProcess(launch, {
      onEvent: (event) => this.#options.onEvent(store, event),
      onErrorOutput: (text) => this.#options.output.draw(text),
      onExit: (exit) => {
        this.#options.onExit(store, exit);
        this.#checkStopped();
      },
    });
    this.#stores.set(launch.id, store);
    return store;
  }

  #startAgain(launch: StoreLaunch): void {
    if (this.stopping.aborted) return;
    const { id } = launch;
    try {
      const { pid } = this.#start(launch);
      void this.report({ event: 'store-started', id, pid }, `store ${id} was started again`);
    } catch (error) {
      // As on the first start, this needs user action.
      const { exitCode, report } = failureOf(error);
      const message = `store ${id} could not be restarted: ${report.message}. All stores were stopped: fix the cause and run the command again`;
      this.stop(new CommandFailure(message, exitCode, report.code));
    }
  }

  #checkStopped(): void {
    if (this.stopping.aborted && !this.stores.some(({ running }) => running)) this.#allExited.resolve();
  }
}
