import type { Db } from '@flotilla/client';
import type { Output } from '../../framework/output.ts';
import { interrupted, untilSignal } from '../../framework/signals/until-signal.ts';
import { type ShownMove, snapshotLines } from '../config/move-text.ts';
import { type WatchSource, watchChanges, watchLive } from './watch.ts';

export async function printMoves(output: Output, moves: readonly ShownMove[]): Promise<void> {
  if (output.json) for (const move of moves) await output.value(move);
  else for (const line of snapshotLines(moves)) await output.line(line);
}

/** Runs a watch, which returns false if it is interrupted. Throws in that case. */
export async function withMoveSource(
  output: Output,
  database: Db,
  all: boolean,
  watch: (source: WatchSource) => Promise<boolean>,
): Promise<void> {
  await output.flush();
  const isOver = await untilSignal((signal) =>
    watch({
      signal,
      all,
      nowMs: () => performance.now(),
      poll: () => database.admin.moves({ all: true, signal }),
    }),
  );
  if (!isOver) throw interrupted('the moves continue in the background: see flotilla moves');
}

/** Shows each move until all have finished. */
export function followMoves(output: Output, database: Db, all: boolean): Promise<void> {
  return withMoveSource(output, database, all, (source) => {
    if (output.terminal !== undefined) return watchLive(source, output.terminal);
    return watchChanges(source, async (changed) => {
      await printMoves(output, [changed]);
      await output.flush();
    });
  });
}
