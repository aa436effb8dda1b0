import { setTimeout as sleep } from 'node:timers/promises';
import type { Db } from '@flotilla/client';
import { CommandFailure, failureOf } from '../failure.ts';
import { interrupted, untilSignal } from '../moves/until-signal.ts';
import type { Output } from '../output.ts';
import { Progress } from '../text/progress.ts';
import { doublingText } from '../text/status.ts';

const POLL_MS = 300;
const LOG_INTERVAL_MS = 5_000;

/** Shows progress, and what may delay it, until the cluster has more than `from` shards. Returns their number. */
export function followDoubling(database: Db, output: Output, from: number): Promise<number> {
  const progress = new Progress(output, 'shards');
  const shown = new Set<string>();
  let loggedAtMs = 0;
  return untilSignal(async (signal) => {
    try {
      for (; ; await sleep(POLL_MS, undefined, { signal })) {
        const { shardCount, splitShards = 0, problems } = await database.admin.status({ signal });
        if (shardCount > from) return shardCount;
        for (const { severity, what, evidence } of problems) {
          if (output.json || shown.has(what) || (severity === 'advice' && !what.startsWith('doubling')))
            continue;
          shown.add(what);
          progress.clear();
          output.note(`${what}: ${evidence}`);
        }
        progress.update(splitShards, from, splitShards);
        if (output.showsProgress || progress.elapsedMs - loggedAtMs < LOG_INTERVAL_MS) continue;
        loggedAtMs = progress.elapsedMs;
        output.note(
          output.json
            ? JSON.stringify({ event: 'doubling', shardCount, splitShards })
            : doublingText(from, splitShards),
        );
      }
    } catch (error) {
      const advice = `the doubling continues: follow it with flotilla shards double --from ${from}`;
      if (signal.aborted) throw interrupted(advice);
      // A script that repeated the command without --from could double again.
      const { exitCode, report } = failureOf(error);
      throw new CommandFailure(`${report.message}; ${advice}`, exitCode, report.code, {
        retry: 'never',
        outcome: 'unknown',
      });
    } finally {
      progress.clear();
    }
  });
}
