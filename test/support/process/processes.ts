import { isAlive } from './running.ts';
import { until } from './waits.ts';

/** Utilities for processes that are not children of the test process. */

/** Resolves when the process has exited. */
export async function waitForExit(pid: number): Promise<void> {
  await until(`the end of process ${pid}`, () => (isAlive(pid) ? undefined : true), 20_000);
}
