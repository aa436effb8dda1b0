import { rmSync } from 'node:fs';
import { backoffMs } from '@flotilla/base';
import { onAskedToEnd } from '@flotilla/server/signals';
import { ownInvocation, shellLine } from '../child-command.ts';
import type { Database } from '../database.ts';
import { CommandFailure, ExitCode, failureOf } from '../failure.ts';
import type { Output } from '../output.ts';
import type { DevPlan, StorePlan } from './plan.ts';
import { makeReady } from './readiness.ts';
import { exitText, type StoreExit, StoreProcess } from './store-process.ts';

/** Starts, monitors and stops the processes of a local cluster. */

const GRACE_MS = 15_000;
const STAY_MS = 1_000_000_000;
const REVIVE_MS_MIN = 250;
const REVIVE_MS_MAX = 5_000;
/** Uptime after which the restart backoff resets. */
const FINE_MS = 10_000;

export interface SupervisorOptions {
  readonly plan: DevPlan;
  readonly logDirectory: string;
  readonly restart: boolean;
  /** Deleted on exit. */
  readonly temporaryDirectory: string | undefined;
  readonly output: Output;
  /** Printed once the signal handlers are installed. */
  readonly greeting: readonly string[];
  readonly open: () => Promise<Database>;
}

interface Seat {
  readonly plan: StorePlan;
  process: StoreProcess;
  startedMs: number;
  restarts: number;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #seats: Seat[] = [];
  readonly #listening = new Set<string>();
  #stopping = false;
  #ready = false;
  #failure: CommandFailure | undefined;
  #allGone: () => void = () => {};

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** Resolves after shutdown. Rejects if a store fails to start or restart. */
  async run(): Promise<void> {
    const gone = new Promise<void>((resolve) => {
      this.#allGone = resolve;
    });
    const unlisten = onAskedToEnd(['SIGINT', 'SIGTERM', 'SIGHUP'], {
      asked: () => this.#stop(),
      askedAgain: () => this.#kill(),
    });
    // Signal handlers do not keep the event loop alive, and all stores may be down until restarted manually.
    const stay = setInterval(() => {}, STAY_MS);
    for (const line of this.#options.greeting) this.#options.output.note(line);
    try {
      for (const plan of this.#options.plan.stores) this.#seats.push(this.#seat(plan));
      // Stop waiting for readiness if the cluster shuts down first.
      await Promise.race([this.#untilReady(), gone]);
      await gone;
    } finally {
      clearInterval(stay);
      unlisten();
      const { temporaryDirectory } = this.#options;
      if (temporaryDirectory !== undefined) rmSync(temporaryDirectory, { recursive: true, force: true });
    }
    if (this.#failure !== undefined) throw this.#failure;
    await this.#tell('stopped', {}, 'stopped');
  }

  async #untilReady(): Promise<void> {
    const { plan, output, open } = this.#options;
    const begin = performance.now();
    const readiness = await makeReady(open, plan, {
      wanted: () => !this.#stopping,
      onSlow: (why) => output.note(`still waiting: ${why}`),
    });
    if (readiness === undefined || this.#stopping) return;
    this.#ready = true;
    const seconds = ((performance.now() - begin) / 1000).toFixed(1);
    const console = `http://${plan.endpoints[0]}/console`;
    const stores = this.#seats.map(({ plan: { id, address }, process: { pid } }) => ({ id, pid, address }));
    await this.#tell(
      'ready',
      { endpoints: plan.endpoints, console, stores },
      `ready  endpoints ${plan.endpoints.join(',')}  console ${console}  (${seconds} s)`,
    );
    if (readiness.notFinalized !== undefined) {
      output.note(`warning: ${readiness.notFinalized}. Then run flotilla upgrade finalize`);
    }
    if (readiness.health !== 'healthy') output.note(`warning: ${readiness.headline}`);
  }

  #seat(plan: StorePlan): Seat {
    const seat: Seat = {
      plan,
      process: this.#start(plan),
      startedMs: performance.now(),
      restarts: 0,
    };
    return seat;
  }

  #start(plan: StorePlan): StoreProcess {
    return new StoreProcess(plan, this.#options.logDirectory, {
      onEvent: (event) => {
        if (event.event === 'listening') this.#listening.add(plan.id);
      },
      onExit: (exit) => this.#exited(plan, exit),
    });
  }

  #exited(plan: StorePlan, exit: StoreExit): void {
    const seat = this.#seats.find((each) => each.plan.id === plan.id);
    const words = seat?.process.lastWords();
    if (!this.#stopping) {
      if (this.#ready || this.#listening.has(plan.id)) this.#lost(plan, exit, words, seat);
      else {
        // The store never started listening, so a retry would not help.
        const why = words ?? `it ${exitText(exit)}; its log is ${seat?.process.logFile}`;
        this.#failure ??= new CommandFailure(`store ${plan.id} did not start: ${why}`, exitCodeOf(exit));
        this.#stop();
      }
    }
    if (this.#stopping && this.#seats.every((each) => !each.process.running)) this.#allGone();
  }

  #lost(plan: StorePlan, exit: StoreExit, words: string | undefined, seat: Seat | undefined): void {
    const { restart, output } = this.#options;
    const command = shellLine(ownInvocation(plan.args));
    const why = words === undefined ? '' : ` (${words})`;
    if (restart && seat !== undefined) {
      if (performance.now() - seat.startedMs > FINE_MS) seat.restarts = 0;
      const pause = backoffMs(seat.restarts++, REVIVE_MS_MIN, REVIVE_MS_MAX);
      setTimeout(() => this.#revive(seat), pause);
    }
    const { code, signal } = exit;
    const text = `store ${plan.id} ${exitText(exit)}${why}. ${restart ? 'Restarting it.' : `Start it again with:\n  ${command}`}`;
    void this.#tell('store-ended', { id: plan.id, code, signal, restart, command }, text).then(() =>
      output.flush(),
    );
  }

  #revive(seat: Seat): void {
    if (this.#stopping) return;
    seat.startedMs = performance.now();
    try {
      seat.process = this.#start(seat.plan);
    } catch (error) {
      // As on the first start, this needs user action.
      const { exitCode, report } = failureOf(error);
      const message = `store ${seat.plan.id} could not be restarted: ${report.message}. All stores were stopped: fix the cause and run flotilla dev again`;
      this.#failure ??= new CommandFailure(message, exitCode, report.code);
      this.#stop();
      return;
    }
    const { pid } = seat.process;
    void this.#tell('store-started', { id: seat.plan.id, pid }, `store ${seat.plan.id} was started again`);
  }

  /** Stops the stores, and kills them after the grace period. */
  #stop(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    const running = this.#seats.filter((seat) => seat.process.running);
    if (running.length === 0) {
      this.#allGone();
      return;
    }
    for (const seat of running) seat.process.stop();
    setTimeout(() => this.#kill(), GRACE_MS).unref();
  }

  #kill(): void {
    for (const seat of this.#seats) seat.process.kill();
  }

  async #tell(event: string, fields: Readonly<Record<string, unknown>>, text: string): Promise<void> {
    const { output } = this.#options;
    await (output.json ? output.value({ event, ...fields }) : output.line(text));
    await output.flush();
  }
}

/** Maps a store's exit code to a CLI exit code. Anything but a usage error counts as unavailable. */
function exitCodeOf({ code }: StoreExit): ExitCode {
  return code === ExitCode.refused ? ExitCode.refused : ExitCode.unavailable;
}
