import type { Db } from '@flotilla/client';
import { CommandFailure, failureOf } from '../failure.ts';
import { interrupted, untilSignal } from '../moves/until-signal.ts';
import type { Output } from '../output.ts';
import { polls } from '../poll.ts';
import { Progress } from '../text/progress.ts';
import { doublingText } from '../text/status.ts';

const POLL_MS = 300;
const LOG_INTERVAL_MS = 5_000;

/** Shows progress, and what may delay it, until the cluster has more than `from` shards. Returns their number. */
export function followDoubling(database: Db, output: Output, from: number): Promise<number> {
  const progress = new Progress(output, 'shards');
  const shown = new Set<string>();
  let loggedAtMs = 0;
  const advice = `the doubling continues: follow it with flotilla shards double --from ${from}`;
  return untilSignal(async (signal) => {
    try {
      const source = { poll: () => database.admin.status({ signal }), signal };
      for await (const { value } of polls(source, POLL_MS)) {
        const { shardCount, splitShards = 0, problems } = value;
        if (shardCount > from) return shardCount;
        for (const { severity, what, evidence, code } of problems) {
          if (output.json || shown.has(what) || (severity === 'advice' && code !== 'doubling-paused'))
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
      // A script that repeated the command without --from could double again.
      const { exitCode, report } = failureOf(error);
      throw new CommandFailure(`${report.message}; ${advice}`, exitCode, report.code, {
        retry: 'never',
        outcome: 'unknown',
      });
    } finally {
      progress.clear();
    }
    throw interrupted(advice);
  });
}
