import type { Output } from '../../framework/output.ts';
import { type PollSource, polls, transientFailures } from '../../framework/poll.ts';
import { WaitProgress } from '../../framework/text/wait-progress.ts';
import { progressText, type ReplicaProgress } from './progress.ts';
import { ReplicaTally } from './tally.ts';

const POLL_MS = 300;
/** Consecutive poll failures tolerated, since replacements cause leader changes. */
const FAILURES_MAX = 20;

type Source = PollSource<readonly ReplicaProgress[]> & { readonly nowMs?: () => number };

async function* pollReplicas(source: Source): AsyncGenerator<readonly ReplicaProgress[]> {
  for await (const { value, error } of polls(source, POLL_MS, transientFailures(FAILURES_MAX)))
    if (!error) yield value;
}

/** Prints each phase of each replacement as JSON. Returns false if interrupted. */
export async function watchPhases(source: Source, output: Output): Promise<boolean> {
  const printed = new Map<number, string>();
  for await (const open of pollReplicas(source)) {
    if (open.length === 0) return true;
    for (const each of open) {
      const phase = `${each.phase} ${each.from} ${each.to}`;
      if (printed.get(each.gid) !== phase) await output.value({ ...each, snapshot: undefined });
      printed.set(each.gid, phase);
    }
    await output.flush();
  }
  return false;
}

/** Shows the combined progress of the replacements, and then a summary. Returns false if interrupted. */
export async function watchReplicas(source: Source, output: Output): Promise<boolean> {
  const progress = new WaitProgress(output, 'group', source.nowMs);
  const tally = new ReplicaTally();
  try {
    for await (const open of pollReplicas(source)) {
      const state = tally.update(open);
      if (open.length === 0) {
        if (state.total > 0) await output.line(`finished ${progress.summary(state.total, state.bytes)}`);
        return true;
      }
      for (const each of open) if (each.phase === 'blocked') progress.note(progressText(each));
      const awaited = open.find(({ phase }) => phase !== 'queued') ?? (open[0] as ReplicaProgress);
      progress.update({ ...state, obstacle: progressText(awaited) });
    }
    return false;
  } finally {
    progress.clear();
  }
}
