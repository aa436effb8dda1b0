import { plural } from '@flotilla/base';
import type { Output } from '../output.ts';
import { type PollSource, polls, transientFailures } from '../poll.ts';
import { Frame } from '../text/frame.ts';
import { progressText, type ReplicaProgress } from './progress.ts';

const POLL_MS = 300;
/** Consecutive poll failures tolerated, since replacements cause leader changes. */
const FAILURES_MAX = 20;

/**
 * Reports progress until all replacements finish: in place on a terminal, otherwise one line per phase.
 * Returns false if interrupted.
 */
export async function watchReplicas(
  source: PollSource<readonly ReplicaProgress[]>,
  output: Output,
): Promise<boolean> {
  const { terminal } = output;
  const frame = terminal === undefined ? undefined : new Frame(terminal);
  const printed = new Map<number, string>();
  try {
    for await (const { value: found, error } of polls(source, POLL_MS, transientFailures(FAILURES_MAX))) {
      if (error) continue;
      frame?.draw([...found.map(progressText), leftText(found.length)]);
      if (frame === undefined) for (const each of found) await printPhase(each, printed, output);
      if (found.length === 0) return true;
    }
    return false;
  } finally {
    frame?.end();
  }
}

async function printPhase(
  each: ReplicaProgress,
  printed: Map<number, string>,
  output: Output,
): Promise<void> {
  const phase = `${each.phase} ${each.from} ${each.to}`;
  if (printed.get(each.gid) === phase) return;
  printed.set(each.gid, phase);
  await (output.json ? output.value(each) : output.line(progressText(each)));
  await output.flush();
}

function leftText(count: number): string {
  return count === 0 ? 'nothing left to do' : `${plural(count, 'group')} left`;
}
