import { createInterface } from 'node:readline';
import { ProcessGroup } from './process-group.ts';

/** A process that ends the command of `flotilla lock` if `flotilla lock` itself is killed or suspended (packages/cli/README.md#design). */

/** One JSON line of standard input. Each replaces the previous one. */
export interface WatchdogTerms {
  readonly group: number;
  /** A time of `process.hrtime`, which all processes of a machine share. */
  readonly killAtMs: number;
  readonly graceMs: number;
}

const POLL_MS = 50;
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

// A service manager sends its signals to every process of a service.
for (const signal of process.argv.slice(2)) process.on(signal, () => {});

let terms: WatchdogTerms | undefined;
setInterval(() => {
  if (terms === undefined) return;
  const isDue = nowMs() >= terms.killAtMs;
  // Once the group has ended, another one can get its ID.
  if (!new ProcessGroup(terms.group).signal(isDue ? 'SIGKILL' : 0) || isDue) process.exit();
}, POLL_MS);

for await (const line of createInterface({ input: process.stdin })) terms = JSON.parse(line);

// The end of the input shows that `flotilla lock` has ended.
if (terms === undefined) process.exit();
new ProcessGroup(terms.group).signal('SIGTERM');
terms = { ...terms, killAtMs: Math.min(terms.killAtMs, nowMs() + terms.graceMs) };
