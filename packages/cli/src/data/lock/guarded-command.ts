import { spawn } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HeldLease } from '@flotilla/client/internal/leases';
import { exitCodeAfter, onStop } from '@flotilla/server/internal/signal-policy';
import { resolvePath } from '@flotilla/server/texts';
import { ProcessGroup } from './process-group.ts';
import { startWatchdog } from './start-watchdog.ts';

const GROUP_POLL_MS = 20;
const WAITING_NOTE_MS = 1_000;

export interface Guard {
  readonly env: NodeJS.ProcessEnv;
  readonly stdin: 'inherit' | 'ignore';
  readonly lease: HeldLease;
  /** The time between SIGTERM and SIGKILL once the lease has ended. While it lasts, a stop has no time limit. */
  readonly graceMs: number;
  readonly note: (text: string) => void;
}

/**
 * Runs a command in its own process group. Returns its exit code. A stop applies to the whole group, but a command
 * that exits by itself may leave background processes.
 *
 * The terminal's signals reach only this process, which must therefore neither end nor be suspended without the command.
 */
export async function runGuarded(
  [file = '', ...args]: readonly string[],
  { env, stdin, lease, graceMs, note }: Guard,
): Promise<number> {
  await using watchdog = await startWatchdog(note);
  using cleanup = new DisposableStack();
  const after = (ms: number, action: () => void): void => void cleanup.use(setTimeout(action, ms));

  const detached = process.platform !== 'win32';
  const child = spawn(file, args, {
    stdio: [stdin, 'inherit', 'inherit'],
    detached,
    env,
    cwd: resolvePath('.'),
  });
  const { pid } = child;
  if (pid === undefined) throw (await once(child, 'error'))[0];
  lease.watchRemaining((remainingMs) => watchdog.guard(pid, remainingMs, graceMs));
  const group = new ProcessGroup(pid);

  let sent: NodeJS.Signals | undefined;
  const send = (signal: NodeJS.Signals): void => {
    if (sent !== signal && sent !== 'SIGKILL' && group.signal(signal)) sent = signal;
  };
  const kill = (why: string): void => {
    send('SIGKILL');
    note(`killed the command, because ${why}`);
  };
  const stop = (): void => {
    send('SIGTERM');
    after(WAITING_NOTE_MS, () => note('waiting for the command to stop; repeat the signal to kill it'));
  };
  cleanup.defer(onStop({ stop, force: () => kill('the signal was repeated') }, 'lock'));
  cleanup.use(
    addAbortListener(lease.signal, () => {
      send('SIGTERM');
      after(graceMs, () => kill('it still ran after the lock was lost'));
    }),
  );

  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
  while (sent !== undefined && group.isRunning()) await sleep(GROUP_POLL_MS);
  return code ?? exitCodeAfter(signal);
}
