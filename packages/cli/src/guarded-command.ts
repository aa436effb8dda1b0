import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { SAME_SIGNAL_MS } from '@flotilla/server/signals';
import { resolvePath } from '@flotilla/server/texts';

const endingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;
const GROUP_POLL_MS = 20;

export interface Guard {
  readonly env: NodeJS.ProcessEnv;
  readonly stdin?: 'inherit' | 'ignore';
  /** Stops the command, as a signal to this process does. */
  readonly stop: AbortSignal;
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs: number;
}

/**
 * Runs a command in its own process group, so that stopping it also stops what it started. Returns its exit code.
 *
 * The terminal's signals reach only this process, which must therefore neither end nor be suspended without the command.
 */
export async function runGuarded(
  [file = '', ...args]: readonly string[],
  { env, stdin = 'inherit', stop, graceMs }: Guard,
): Promise<number> {
  const detached = process.platform !== 'win32';
  let pid: number | undefined;
  /** Returns false if the processes have ended. */
  const send = (signal: NodeJS.Signals | 0): boolean => {
    try {
      return pid !== undefined && process.kill(detached ? -pid : pid, signal);
    } catch {
      return false;
    }
  };
  let stoppedAtMs: number | undefined;
  let isKilled = false;
  let killer: NodeJS.Timeout | undefined;
  const kill = (): void => {
    isKilled = true;
    send('SIGKILL');
  };
  const terminate = (): void => {
    if (stoppedAtMs !== undefined) return;
    stoppedAtMs = performance.now();
    send('SIGTERM');
    killer = setTimeout(kill, graceMs);
  };
  const onSignal = (): void => {
    if (stoppedAtMs !== undefined && performance.now() - stoppedAtMs > SAME_SIGNAL_MS) kill();
    terminate();
  };
  const listeners = [
    ...endingSignals.map((signal) => [signal, onSignal] as const),
    ['SIGTSTP', () => {}],
    ['exit', kill],
  ] as const;
  for (const [event, listener] of listeners) process.on(event, listener);
  stop.addEventListener('abort', terminate);
  try {
    // After the listeners: a signal in between would leave the command running without this process.
    const child = spawn(file, args, {
      stdio: [stdin, 'inherit', 'inherit'],
      detached,
      env,
      cwd: resolvePath('.'),
    });
    pid = child.pid;
    if (stop.aborted) terminate();
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    while (stoppedAtMs !== undefined && !isKilled && send(0)) await sleep(GROUP_POLL_MS);
    return code ?? 128 + constants.signals[signal];
  } finally {
    for (const [event, listener] of listeners) process.off(event, listener);
    stop.removeEventListener('abort', terminate);
    clearTimeout(killer);
  }
}
