import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ownInvocation } from '../child-command.ts';
import type { StorePlan } from './plan.ts';

/** A store as a child process. It logs to a file and prints lifecycle events as JSON lines. */

export interface StoreExit {
  readonly code: number | undefined;
  readonly signal: string | undefined;
}

export interface StoreProcessHooks {
  readonly onEvent: (event: Readonly<Record<string, unknown>>) => void;
  readonly onExit: (exit: StoreExit) => void;
}

/** A fatal error in the log: either a CLI error or a `fatal` event. */
interface FatalLogLine {
  readonly event?: unknown;
  readonly reason?: unknown;
  readonly error?: { readonly message?: unknown };
}

/** Variables that the user may have set for another cluster. Local stores must not inherit them. */
const clearedVariables = {
  FLOTILLA_ADVERTISE: undefined,
  FLOTILLA_BOOTSTRAP: undefined,
  FLOTILLA_JOIN: undefined,
  FLOTILLA_TLS_CA: undefined,
  FLOTILLA_TLS_CERT: undefined,
  FLOTILLA_TLS_KEY: undefined,
  FLOTILLA_TLS_POST_QUANTUM: undefined,
  FLOTILLA_TOKEN_FILE: undefined,
};

/** A larger log is truncated when the store starts. */
const LOG_BYTES_MAX = 32 * 1024 * 1024;

export class StoreProcess {
  readonly plan: StorePlan;
  readonly logFile: string;
  readonly #child: ChildProcess;
  readonly #logStart: number;
  #exited = false;

  constructor(plan: StorePlan, logDirectory: string, hooks: StoreProcessHooks) {
    this.plan = plan;
    mkdirSync(logDirectory, { recursive: true });
    this.logFile = join(logDirectory, `${plan.id}.log`);
    const bytes = statSync(this.logFile, { throwIfNoEntry: false })?.size ?? 0;
    const log = openSync(this.logFile, bytes > LOG_BYTES_MAX ? 'w' : 'a');
    this.#logStart = bytes > LOG_BYTES_MAX ? 0 : bytes;
    // With `--exit-with-parent`, the store exits when its stdin closes. The kernel closes that pipe even if
    // the supervisor is killed, so no store is orphaned.
    const { file, args } = ownInvocation([...plan.args, '--json', '--exit-with-parent']);
    this.#child = spawn(file, args, {
      stdio: ['pipe', 'pipe', log],
      env: { ...process.env, ...clearedVariables },
    });
    closeSync(log);
    this.#child.stdin?.on('error', () => {});
    const { stdout } = this.#child;
    if (stdout !== null) {
      createInterface({ input: stdout }).on('line', (line) => {
        const event = parseEvent(line);
        if (event !== undefined) hooks.onEvent(event);
      });
    }
    const ended = (exit: StoreExit): void => {
      if (this.#exited) return;
      this.#exited = true;
      hooks.onExit(exit);
    };
    this.#child.on('error', () => ended({ code: 1, signal: undefined }));
    this.#child.on('exit', (code, signal) => ended({ code: code ?? undefined, signal: signal ?? undefined }));
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get running(): boolean {
    return !this.#exited;
  }

  /** Requests a shutdown without leadership transfer, since all stores stop together. */
  stop(): void {
    this.#child.stdin?.end();
  }

  kill(): void {
    if (!this.#exited) this.#child.kill('SIGKILL');
  }

  /** Returns the last fatal error that this process logged, if any. */
  fatalMessage(): string | undefined {
    let text: string;
    try {
      text = readFileSync(this.logFile).subarray(this.#logStart).toString('utf8');
    } catch {
      return undefined;
    }
    for (const line of text.split('\n').reverse()) {
      const report = parseEvent(line) as FatalLogLine | undefined;
      if (report?.event === 'fatal' && typeof report.reason === 'string') return report.reason;
      if (typeof report?.error?.message === 'string') return report.error.message;
    }
    return undefined;
  }
}

function parseEvent(line: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

export function exitText({ code, signal }: StoreExit): string {
  return signal === undefined ? `ended with exit code ${code}` : `was ended by ${signal}`;
}
