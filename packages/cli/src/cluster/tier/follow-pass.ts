import type { Db, TierStatus } from '@flotilla/client';
import type { Output } from '../../framework/output.ts';
import { polls, transientFailures } from '../../framework/poll.ts';
import { interrupted, untilSignal } from '../../framework/signals/until-signal.ts';
import { WaitProgress } from '../../framework/text/wait-progress.ts';
import { problemsOf, totalsOf } from './status-text.ts';

const POLL_MS = 300;
const FAILURES_MAX = 10;
const EVENT_INTERVAL_MS = 5_000;

interface Pass {
  /** The number of the config that asked for the pass. */
  readonly run: number;
  /** Whether the collection of unreferenced objects must finish too. */
  readonly collects: boolean;
}

/** Shows progress, and what delays it, until every group has finished the pass. Returns the status at that time. */
export function followPass(database: Db, output: Output, { run, collects }: Pass): Promise<TierStatus> {
  const progress = new WaitProgress(output, 'group');
  const showsText = !output.json || output.showsProgress;
  let eventAtMs = performance.now();
  let coldBefore: number | undefined;
  return untilSignal(async (signal) => {
    try {
      const source = { poll: () => database.admin.tierStatus({ signal }), signal };
      for await (const { value: status } of polls(source, POLL_MS, transientFailures(FAILURES_MAX))) {
        const { groups, unreachable, collection } = status;
        const open = groups.filter(({ finishedRun }) => finishedRun < run);
        const [done, total] = [groups.length - open.length, groups.length + unreachable.length];
        if (done === total && (!collects || (collection?.run ?? 0) >= run)) return status;
        const problems = problemsOf(status);
        const totals = totalsOf(status);
        coldBefore ??= totals.coldBytes;
        if (showsText) {
          const begun = open.reduce((sum, each) => sum + each.shardsDone / Math.max(1, each.shardsTotal), 0);
          const share = total === 0 ? 1 : (done + begun) / total;
          const obstacle =
            problems[0] ??
            (done === total ? 'waiting for the collection of unreferenced objects' : undefined);
          progress.update({ done, total, share, bytes: Math.abs(totals.coldBytes - coldBefore), obstacle });
        } else if (performance.now() - eventAtMs >= EVENT_INTERVAL_MS) {
          eventAtMs = performance.now();
          output.note(
            JSON.stringify({ event: 'tiering', groupsDone: done, groups: total, ...totals, problems }),
          );
        }
      }
    } finally {
      progress.clear();
    }
    throw interrupted('the pass continues in the background: see flotilla tier status');
  });
}
