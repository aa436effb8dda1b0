import type { Running } from './running.ts';
import { until } from './waits.ts';

/** Utilities for the stores of `flotilla store --processes N --json`. */

const READY_MS = 120_000;

/** Waits until a store is ready in a process other than `formerPid`, and returns that process's ID. */
export function readyPid(supervisor: Running, id: string, formerPid?: number): Promise<number> {
  const find = (): number | undefined => {
    if (!supervisor.running) throw new Error('the supervisor has exited');
    const ready = supervisor.out
      .map((line) => JSON.parse(line))
      .findLast((each) => each.event === 'ready' && each.id === id);
    return ready?.pid === formerPid ? undefined : ready?.pid;
  };
  return until(`store ${id} to be ready`, find, READY_MS).catch((cause) => {
    const log = supervisor.err.slice(-40).join('\n');
    throw new Error(`store ${id} is not ready. The log ends with:\n${log}`, { cause });
  });
}

/** Kills a store, and waits until its supervisor has restarted it. */
export async function crashStore(supervisor: Running, id: string): Promise<void> {
  const pid = await readyPid(supervisor, id);
  process.kill(pid, 'SIGKILL');
  await readyPid(supervisor, id, pid);
}
