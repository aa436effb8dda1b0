import type { ChangeResult, Db } from '@flotilla/client';
import type { Output } from '../../framework/output.ts';
import { WaitProgress } from '../../framework/text/wait-progress.ts';
import { combinedProgress, outcomeText } from '../config/move-text.ts';
import { followMoves, withMoveSource } from './follow.ts';
import { pollMoves, type WatchSource } from './watch.ts';

/** Shows the combined progress of all moves, and then a summary. Returns false if interrupted. */
export async function watchCombined(source: WatchSource, output: Output): Promise<boolean> {
  const progress = new WaitProgress(output, 'shard', source.nowMs);
  try {
    for await (const { tracker, pollError, isOver } of pollMoves(source)) {
      const { moves } = tracker;
      if (pollError !== '') progress.note(pollError);
      if (moves.length === 0) return true;
      const state = combinedProgress(moves);
      if (!isOver) {
        progress.update(state);
        continue;
      }
      await output.line(`moved ${progress.summary(state.done, state.bytes)}${outcomeText(moves)}`);
      return true;
    }
    return false;
  } finally {
    progress.clear();
  }
}

/** Waits until no shard is moving. The summary includes the moves of `change` that finish before the first poll. */
export function waitForMoves(output: Output, database: Db, change: ChangeResult | undefined): Promise<void> {
  if (output.json) return followMoves(output, database, false);
  const endedSince = change?.changed === true ? change.configNumber : undefined;
  return withMoveSource(output, database, false, (source) =>
    watchCombined({ ...source, endedSince }, output),
  );
}
