import { rmSync } from 'node:fs';
import { backoffMs } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { onShutdownSignal } from '@flotilla/server/signals';
import { ownInvocation, shellLine } from '../child-command.ts';
import { CommandFailure, ExitCode, failureOf } from '../failure.ts';
import type { Output } from '../output.ts';
import type { DevHttpApi } from './http-api.ts';
import type { DevPlan, StorePlan } from './plan.ts';
import { makeReady } from './readiness.ts';
import { connectionHelp } from './secure.ts';
import { exitText, type StoreExit, StoreProcess } from './store-process.ts';

/** Starts, monitors and stops the processes of a local cluster. */

const GRACE_MS = 15_000;
const KEEPALIVE_MS = 1_000_000_000;
const RESTART_MS_MIN = 250;
const RESTART_MS_MAX = 5_000;
/** Uptime after which the restart backoff resets. */
const STABLE_MS = 10_000;

export interface SupervisorOptions {
  readonly plan: DevPlan;
  readonly logDirectory: string;
  readonly restart: boolean;
  /** Deleted on exit. */
  readonly temporaryDirectory: string | undefined;
  readonly output: Output;
  /** Printed once the signal handlers are installed. */
  readonly banner: readonly string[];
  readonly open: () => Promise<Db>;
  readonly serveHttp?: (() => Promise<DevHttpApi>) | undefined;
  /** Loads data before the cluster is reported ready. */
  readonly restore?: ((database: Db, signal: AbortSignal) => Promise<void>) | undefined;
}

interface Child {
  readonly plan: StorePlan;
  process: StoreProcess;
  startedMs: number;
  restarts: number;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #children: Child[] = [];
  readonly #listening = new Set<string>();
  readonly #stopped = new AbortController();
  #stopping = false;
  #ready = false;
  #failure: unknown;
  #http: Promise<DevHttpApi | undefined> | undefined;
  #onAllExited: () => void = () => {};

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** Resolves after shutdown. Rejects if a store fails to start or restart. */
  async run(): Promise<void> {
    const gone = new Promise<void>((resolve) => {
      this.#onAllExited = resolve;
    });
    const unlisten = onShutdownSignal(['SIGINT', 'SIGTERM', 'SIGHUP'], {
      asked: () => this.#stop(),
      askedAgain: () => this.#kill(),
    });
    // Signal handlers do not keep the event loop alive, and all stores may be down until restarted manually.
    const keepalive = setInterval(() => {}, KEEPALIVE_MS);
    for (const line of this.#options.banner) this.#options.output.note(line);
    try {
      for (const plan of this.#options.plan.stores) this.#children.push(this.#createChild(plan));
      // Stop waiting for readiness if the cluster shuts down first.
      await Promise.race([this.#untilReady(), gone]);
      await gone;
    } finally {
      await (await this.#http)?.[Symbol.asyncDispose]();
      clearInterval(keepalive);
      unlisten();
      const { temporaryDirectory } = this.#options;
      if (temporaryDirectory !== undefined) rmSync(temporaryDirectory, { recursive: true, force: true });
    }
    if (this.#failure !== undefined) throw this.#failure;
    await this.#report('stopped', {}, 'stopped');
  }

  async #untilReady(): Promise<void> {
    const { plan, output, open, restore } = this.#options;
    const begin = performance.now();
    const readiness = await makeReady(open, plan, {
      shouldContinue: () => !this.#stopping,
      onSlow: (why) => output.note(`still waiting: ${why}`),
      restore: restore && ((database) => restore(database, this.#stopped.signal)),
    }).catch((error) => {
      // After a signal, this error says that the restore is unfinished.
      this.#failure ??= error;
      this.#stop();
      return undefined;
    });
    if (readiness === undefined || this.#stopping) return;
    // The stores have their ports by now, so a free one is none of theirs.
    this.#http = this.#options.serveHttp?.().catch((error) => {
      this.#failure ??= error;
      this.#stop();
      return undefined;
    });
    const http = (await this.#http)?.url;
    if (this.#stopping) return;
    this.#ready = true;
    const seconds = ((performance.now() - begin) / 1000).toFixed(1);
    const { endpoints, credentials } = plan;
    const console = `${credentials === undefined ? 'http' : 'https'}://${endpoints[0]}/console`;
    const stores = this.#children.map(({ plan: { id, address }, process: { pid } }) => ({
      id,
      pid,
      address,
    }));
    const lines = [`ready  endpoints ${endpoints.join(',')}  console ${console}  (${seconds} s)`];
    if (http !== undefined) lines.push(`HTTP API at ${http}`);
    if (credentials !== undefined) lines.push(...connectionHelp(endpoints, credentials));
    await this.#report('ready', { endpoints, console, http, stores, credentials }, lines.join('\n'));
    if (readiness.notFinalized !== undefined) {
      output.note(`warning: ${readiness.notFinalized}. Then run flotilla upgrade finalize`);
    }
    if (readiness.health !== 'healthy') output.note(`warning: ${readiness.headline}`);
  }

  #createChild(plan: StorePlan): Child {
    const child: Child = {
      plan,
      process: this.#start(plan),
      startedMs: performance.now(),
      restarts: 0,
    };
    return child;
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
    const child = this.#children.find((each) => each.plan.id === plan.id);
    const fatalMessage = child?.process.fatalMessage();
    if (!this.#stopping) {
      if (this.#ready || this.#listening.has(plan.id))
        this.#onUnexpectedExit(plan, exit, fatalMessage, child);
      else {
        // The store never started listening, so a retry would not help.
        const why = fatalMessage ?? `it ${exitText(exit)}; its log is ${child?.process.logFile}`;
        this.#failure ??= new CommandFailure(`store ${plan.id} did not start: ${why}`, exitCodeOf(exit));
        this.#stop();
      }
    }
    if (this.#stopping && this.#children.every((each) => !each.process.running)) this.#onAllExited();
  }

  #onUnexpectedExit(
    plan: StorePlan,
    exit: StoreExit,
    fatalMessage: string | undefined,
    child: Child | undefined,
  ): void {
    const { restart, output } = this.#options;
    const command = shellLine(ownInvocation(plan.args));
    const why = fatalMessage === undefined ? '' : ` (${fatalMessage})`;
    if (restart && child !== undefined) {
      if (performance.now() - child.startedMs > STABLE_MS) child.restarts = 0;
      const pause = backoffMs(child.restarts++, RESTART_MS_MIN, RESTART_MS_MAX);
      setTimeout(() => this.#restart(child), pause);
    }
    const { code, signal } = exit;
    const text = `store ${plan.id} ${exitText(exit)}${why}. ${restart ? 'Restarting it.' : `Start it again with:\n  ${command}`}`;
    void this.#report('store-ended', { id: plan.id, code, signal, restart, command }, text).then(() =>
      output.flush(),
    );
  }

  #restart(child: Child): void {
    if (this.#stopping) return;
    child.startedMs = performance.now();
    try {
      child.process = this.#start(child.plan);
    } catch (error) {
      // As on the first start, this needs user action.
      const { exitCode, report } = failureOf(error);
      const message = `store ${child.plan.id} could not be restarted: ${report.message}. All stores were stopped: fix the cause and run flotilla dev again`;
      this.#failure ??= new CommandFailure(message, exitCode, report.code);
      this.#stop();
      return;
    }
    const { pid } = child.process;
    void this.#report(
      'store-started',
      { id: child.plan.id, pid },
      `store ${child.plan.id} was started again`,
    );
  }

  /** Stops the stores, and kills them after the grace period. */
  #stop(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    this.#stopped.abort();
    const running = this.#children.filter((child) => child.process.running);
    if (running.length === 0) {
      this.#onAllExited();
      return;
    }
    for (const child of running) child.process.stop();
    setTimeout(() => this.#kill(), GRACE_MS).unref();
  }

  #kill(): void {
    for (const child of this.#children) child.process.kill();
  }

  async #report(event: string, fields: Readonly<Record<string, unknown>>, text: string): Promise<void> {
    const { output } = this.#options;
    await (output.json ? output.value({ event, ...fields }) : output.line(text));
    await output.flush();
  }
}

/** Maps a store's exit code to a CLI exit code. Anything but a usage error counts as unavailable. */
function exitCodeOf({ code }: StoreExit): ExitCode {
  return code === ExitCode.refused ? ExitCode.refused : ExitCode.unavailable;
}
