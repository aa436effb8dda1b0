import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { extname, join } from 'node:path';
import { signalPolicy } from '@flotilla/server/internal/signal-policy';
import { nodeInvocation } from '../../child-command.ts';
import type { WatchdogTerms } from './lock-watchdog.ts';

export interface Watchdog extends AsyncDisposable {
  /** The group is killed `graceMs` after the end of the lease, even if this process no longer runs. Call it after each renewal. */
  guard(group: number, remainingMs: number, graceMs: number): void;
}

/** Does not wait for the watchdog to load, because its input is buffered. */
export async function startWatchdog(warn: (text: string) => void): Promise<Watchdog> {
  const script = join(import.meta.dirname, `lock-watchdog${extname(import.meta.url)}`);
  const { file, args } = nodeInvocation(script, Object.keys(signalPolicy));
  const child = spawn(file, args, {
    stdio: ['pipe', 'ignore', 'ignore'],
    // A signal to this process's group must not reach it.
    detached: true,
    windowsHide: true,
    env: { ...process.env, NODE_OPTIONS: undefined },
  });
  await once(child, 'spawn');
  const exited = once(child, 'exit');
  child.stdin.on('error', () => {});
  child.once('exit', (code) => {
    if (code !== 0 && !child.killed)
      warn(
        'the watchdog process has ended: if flotilla lock is now killed or suspended, the command continues without the lock',
      );
  });
  return {
    guard(group, remainingMs, graceMs) {
      const killAtMs = Number(process.hrtime.bigint()) / 1e6 + remainingMs + graceMs;
      const terms: WatchdogTerms = { group, killAtMs, graceMs };
      if (!child.stdin.writableNeedDrain) child.stdin.write(`${JSON.stringify(terms)}\n`);
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}
