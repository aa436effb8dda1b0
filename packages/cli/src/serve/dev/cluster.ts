import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Db } from '@flotilla/client';
import { onStop } from '@flotilla/server/internal/signal-policy';
import { ownInvocation, shellLine } from '../../child-command.ts';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import { exitText, type StoreExit, type StoreProcess } from '../supervisor/store-process.ts';
import { Supervisor } from '../supervisor/supervisor.ts';
import type { DevHttpApi } from './http-api.ts';
import type { DevPlan } from './plan.ts';
import { makeReady } from './readiness.ts';
import { connectionHelp } from './secure.ts';

/** Runs the local cluster of `flotilla dev`. */

const GRACE_MS = 15_000;
const KEEPALIVE_MS = 1_000_000_000;

/** Variables that the user may have set for another cluster. Local stores must not inherit them. */
const clearedVariables = {
  FLOTILLA_ADVERTISE: undefined,
  FLOTILLA_ALLOW_PLAINTEXT: undefined,
  FLOTILLA_BOOTSTRAP: undefined,
  FLOTILLA_JOIN: undefined,
  FLOTILLA_LAYOUT: undefined,
  FLOTILLA_SHARDS: undefined,
  FLOTILLA_TLS_CA: undefined,
  FLOTILLA_TLS_CERT: undefined,
  FLOTILLA_TLS_KEY: undefined,
  FLOTILLA_TLS_POST_QUANTUM: undefined,
  FLOTILLA_TOKEN_FILE: undefined,
};

export interface DevClusterOptions {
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

export class DevCluster {
  readonly #options: DevClusterOptions;
  readonly #supervisor: Supervisor;
  readonly #listening = new Set<string>();
  #ready = false;
  #http: Promise<DevHttpApi | undefined> | undefined;

  constructor(options: DevClusterOptions) {
    this.#options = options;
    this.#supervisor = new Supervisor({
      stores: options.plan.stores.map((store) => ({
        ...store,
        environment: clearedVariables,
        logFile: join(options.logDirectory, `${store.id}.log`),
      })),
      output: options.output,
      stopStore: (store) => store.stopNow(),
      graceMs: GRACE_MS,
      onEvent: ({ launch }, { event }) => {
        if (event === 'listening') this.#listening.add(launch.id);
      },
      onExit: (store, exit) => this.#onExit(store, exit),
    });
  }

  /** Resolves after shutdown. Rejects if a store fails to start or restart. */
  async run(): Promise<void> {
    const supervisor = this.#supervisor;
    const unlisten = onStop({
      stop: () => supervisor.stop(),
      force: () => supervisor.signal('SIGKILL'),
    });
    // Signal handlers do not keep the event loop alive, and all stores may be down until restarted manually.
    const keepalive = setInterval(() => {}, KEEPALIVE_MS);
    for (const line of this.#options.banner) this.#options.output.note(line);
    try {
      const gone = supervisor.run();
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
    if (supervisor.failure !== undefined) throw supervisor.failure;
    await supervisor.report({ event: 'stopped' }, 'stopped');
  }

  async #untilReady(): Promise<void> {
    const { plan, output, open, restore } = this.#options;
    const supervisor = this.#supervisor;
    const { stopping } = supervisor;
    const begin = performance.now();
    const readiness = await makeReady(open, plan, {
      shouldContinue: () => !stopping.aborted,
      onSlow: (why) => output.note(`still waiting: ${why}`),
      restore: restore && ((database) => restore(database, stopping)),
    }).catch((error) => {
      // After a signal, this error says that the restore is unfinished.
      supervisor.stop(error);
      return undefined;
    });
    if (readiness === undefined || stopping.aborted) return;
    // The stores have their ports by now, so a free one is none of theirs.
    this.#http = this.#options.serveHttp?.().catch((error) => {
      supervisor.stop(error);
      return undefined;
    });
    const http = (await this.#http)?.url;
    if (stopping.aborted) return;
    this.#ready = true;
    const seconds = ((performance.now() - begin) / 1000).toFixed(1);
    const { endpoints, credentials } = plan;
    const console = `${credentials === undefined ? 'http' : 'https'}://${endpoints[0]}/console`;
    const stores = supervisor.stores.map(({ launch: { id, address }, pid }) => ({ id, pid, address }));
    const lines = [`ready  endpoints ${endpoints.join(',')}  console ${console}  (${seconds} s)`];
    if (http !== undefined) lines.push(`HTTP API at ${http}`);
    if (credentials !== undefined) lines.push(...connectionHelp(endpoints, credentials));
    await supervisor.report(
      { event: 'ready', endpoints, console, http, stores, credentials },
      lines.join('\n'),
    );
    if (readiness.notFinalized !== undefined) {
      output.note(`warning: ${readiness.notFinalized}. Then run flotilla upgrade finalize`);
    }
    if (readiness.health !== 'healthy') output.note(`warning: ${readiness.headline}`);
  }

  #onExit(store: StoreProcess, exit: StoreExit): void {
    const supervisor = this.#supervisor;
    if (supervisor.stopping.aborted) return;
    const { id, args, logFile } = store.launch;
    const fatalMessage = store.fatalMessage();
    if (!this.#ready && !this.#listening.has(id)) {
      // The store never started listening, so a retry would not help.
      const why = fatalMessage ?? `it ${exitText(exit)}; its log is ${logFile}`;
      supervisor.stop(new CommandFailure(`store ${id} did not start: ${why}`, exitCodeOf(exit)));
      return;
    }
    const { restart } = this.#options;
    if (restart) supervisor.restart(store);
    const command = shellLine(ownInvocation(args));
    const why = fatalMessage === undefined ? '' : ` (${fatalMessage})`;
    const text = `store ${id} ${exitText(exit)}${why}. ${restart ? 'Restarting it.' : `Start it again with:\n  ${command}`}`;
    void supervisor.report({ event: 'store-ended', id, ...exit, restart, command }, text);
  }
}

/** Maps a store's exit code to a CLI exit code. Anything but a usage error counts as unavailable. */
function exitCodeOf({ code }: StoreExit): ExitCode {
  return code === ExitCode.refused ? ExitCode.refused : ExitCode.unavailable;
}
