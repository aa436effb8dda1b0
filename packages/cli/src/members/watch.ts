import { plural } from '@flotilla/base';
import type { Output } from '../output.ts';
import { Frame } from '../text/frame.ts';
import { progressText, type ReplicaProgress } from './progress.ts';

const POLL_MS = 300;
/** Consecutive poll failures tolerated, since replacements cause leader changes. */
const FAILURES_MAX = 20;

export interface ReplicaSource {
  readonly poll: () => Promise<readonly ReplicaProgress[]>;
  /** Sleeps for `ms` or until aborted. */
  readonly pause: (ms: number) => Promise<void>;
  readonly signal: AbortSignal;
}

/**
 * Reports progress until all replacements finish: in place on a terminal, otherwise one line per phase.
 * Returns false if interrupted.
 */
export async function watchReplicas(source: ReplicaSource, output: Output): Promise<boolean> {
  const { terminal } = output;
  const frame = terminal === undefined ? undefined : new Frame(terminal);
  const printed = new Map<number, string>();
  let failures = 0;
  try {
    while (!source.signal.aborted) {
      let found: readonly ReplicaProgress[] | undefined;
      try {
        found = await source.poll();
        failures = 0;
      } catch (error) {
        const isTransient = (error as { readonly retry?: string }).retry === 'backoff';
        if (source.signal.aborted) return false;
        if (!isTransient || ++failures > FAILURES_MAX) throw error;
      }
      if (found !== undefined) {
        frame?.draw([...found.map(progressText), leftText(found.length)]);
        if (frame === undefined) for (const each of found) await printPhase(each, printed, output);
        if (found.length === 0) return true;
      }
      await source.pause(POLL_MS);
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
