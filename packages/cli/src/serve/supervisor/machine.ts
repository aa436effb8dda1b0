import { onStop } from '@flotilla/server/internal/signal-policy';
import { CommandFailure, ExitCode, failureOf } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import {
  exitText,
  type StoreEvent,
  type StoreExit,
  type StoreLaunch,
  type StoreProcess,
} from './store-process.ts';
import { Supervisor } from './supervisor.ts';

/** With the default drain timeout, a stop ends within the 30 s that the systemd unit allows. */
const CLOSE_MS = 15_000;
/** As in the systemd unit. Self-repair would never replace a store that keeps returning. */
const FAILURE_LIMIT = { count: 10, minutes: 10 };
const STORAGE_CODES = ['FLOTILLA_DATA_DIRECTORY', 'FLOTILLA_CORRUPTION', 'EACCES', 'EIO', 'EROFS', 'ENOSPC'];
/** The problems of a data directory that show a wrong command. */
const USAGE_PROBLEMS = ['in-use', 'other-store', 'network-file-system', 'recovering'];

/** Runs the stores of `flotilla store --processes` (docs/internals/placement.md). */
export class Machine {
  readonly #supervisor: Supervisor;
  /** The processes that have installed their signal handlers. */
  readonly #listening = new WeakSet<StoreProcess>();
  /** The stores that have been ready at least once. */
  readonly #started = new Set<string>();
  /** The times of each store's recent failures. */
  readonly #failures = new Map<string, readonly number[]>();
  #abandoned = 0;

  constructor(stores: readonly StoreLaunch[], drainTimeoutMs: number, output: Output) {
    this.#supervisor = new Supervisor({
      stores,
      output,
      stopStore: (store) => store.signal('SIGTERM'),
      graceMs: drainTimeoutMs + CLOSE_MS,
      onEvent: (store, event) => this.#onEvent(store, event),
      onExit: (store, exit) => this.#onExit(store, exit),
    });
  }

  /** Resolves after a signal has stopped all stores. Rejects if one is misconfigured or fails to stop, or if none is left. */
  async run(): Promise<void> {
    const supervisor = this.#supervisor;
    const unlisten = onStop({
      stop: () => supervisor.stop(),
      force: () => supervisor.signal('SIGKILL'),
      ignored: (signal) => {
        for (const store of supervisor.stores) if (this.#listening.has(store)) store.signal(signal);
      },
    });
    try {
      await supervisor.run();
    } finally {
      unlisten();
    }
    if (supervisor.failure !== undefined) throw supervisor.failure;
  }

  #onEvent(store: StoreProcess, event: StoreEvent): void {
    const { id, address, data } = store.launch;
    if (event.event === 'listening') {
      this.#listening.add(store);
      void this.#supervisor.report(
        event,
        `store ${id} listens on ${address}, data in ${data}, pid ${store.pid}`,
      );
    } else if (event.event === 'ready') {
      this.#started.add(id);
      void this.#supervisor.report(event, `store ${id} is ready`);
    }
  }

  #onExit(store: StoreProcess, exit: StoreExit): void {
    const supervisor = this.#supervisor;
    const { id, address } = store.launch;
    const ended = `store ${id} ${exitText(exit)}`;
    // These signals end only a store that has not opened its data yet.
    const isClean = exit.code === 0 || exit.signal === 'SIGTERM' || exit.signal === 'SIGINT';
    if (supervisor.stopping.aborted) {
      if (isClean)
        void supervisor.report({ event: 'stopped', id, address, pid: store.pid }, `store ${id} stopped`);
      else supervisor.stop(failure(`${ended} during the shutdown. It recovers at its next start`));
    } else if (!isClean && exit.signal === undefined && !this.#started.has(id)) {
      const early = exit.error !== undefined ? ended : `${ended} before it was ready`;
      if (exit.code === ExitCode.refused && store.launch.isOptional !== true) {
        const message = `${early}, so all stores were stopped. Correct the error that it logged above`;
        supervisor.stop(failure(message, ExitCode.refused));
      } else this.#abandon(id, exit, early);
    } else if (isClean || this.#countFailure(id) < FAILURE_LIMIT.count) {
      supervisor.restart(store);
      void supervisor.report(
        { event: 'store-ended', id, ...exit, restart: true },
        `${ended}. Restarting it.`,
      );
    } else {
      this.#abandon(
        id,
        exit,
        `${ended}. It failed ${FAILURE_LIMIT.count} times in ${FAILURE_LIMIT.minutes} minutes`,
      );
    }
  }

  #abandon(id: string, exit: StoreExit, why: string): void {
    const supervisor = this.#supervisor;
    const text = `${why} and stays down: fix the cause, and restart this command.`;
    void supervisor.report({ event: 'store-ended', id, ...exit, restart: false }, text);
    if (++this.#abandoned === supervisor.stores.length)
      supervisor.stop(failure('all stores have failed. Correct the errors that they logged above'));
  }

  /** Returns the number of recent failures, including this one. */
  #countFailure(id: string): number {
    const now = performance.now();
    const recent = [...(this.#failures.get(id) ?? []), now].filter(
      (ms) => now - ms < FAILURE_LIMIT.minutes * 60_000,
    );
    this.#failures.set(id, recent);
    return recent.length;
  }
}

/** Gives a supervised store's storage failure the exit code that leaves the other stores running. */
export function supervisedFailure(error: unknown): unknown {
  const { code = '', problem = '' } = error as { code?: string; problem?: string };
  if (!STORAGE_CODES.includes(code) || USAGE_PROBLEMS.includes(problem)) return error;
  const { report } = failureOf(error);
  return new CommandFailure(report.message, ExitCode.broken, report.code, report);
}

function failure(message: string, exitCode: ExitCode = ExitCode.broken): CommandFailure {
  return new CommandFailure(
    message,
    exitCode,
    exitCode === ExitCode.refused ? 'FLOTILLA_USAGE' : 'FLOTILLA_UNAVAILABLE',
  );
}
