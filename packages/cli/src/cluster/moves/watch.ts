import type { Terminal } from '../../framework/output.ts';
import { type PollSource, polls, type Tolerance, transientFailures } from '../../framework/poll.ts';
import { Frame } from '../../framework/text/frame.ts';
import { liveLines, type ShownMove } from '../config/move-text.ts';
import { MoveTracker } from './tracker.ts';

/** Polls moves until all finish or the user interrupts. */

const POLL_MS = 300;
/** Consecutive poll failures tolerated, so that the watch survives leader changes. */
const FAILURES_MAX = 5;

/** `poll` returns active and recently finished moves. */
export interface WatchSource extends PollSource<readonly ShownMove[]> {
  readonly nowMs: () => number;
  /** Include moves that finished before the watch began. */
  readonly all: boolean;
  /** Without `all`, include those of them that this config or a later one ordered. */
  readonly endedSince?: number | undefined;
}

interface PollResult {
  readonly tracker: MoveTracker;
  /** Moves that changed in this poll. */
  readonly changed: readonly ShownMove[];
  readonly elapsedMs: number;
  /** Why the poll failed; empty on success. */
  readonly pollError: string;
  /** All moves have finished. */
  readonly isOver: boolean;
}

export async function* pollMoves(source: WatchSource): AsyncGenerator<PollResult, void, undefined> {
  const tracker = new MoveTracker(source.all ? 0 : (source.endedSince ?? Number.POSITIVE_INFINITY));
  const beginMs = source.nowMs();
  // Without an earlier result there is nothing to keep displaying.
  const tolerates: Tolerance = (error, failures) =>
    tracker.moves.length > 0 && transientFailures(FAILURES_MAX)(error, failures);
  for await (const { value, error } of polls(source, POLL_MS, tolerates)) {
    const changed = error ? [] : tracker.update(value);
    const pollError = error ? `no response from the cluster: ${error.message}` : '';
    const isOver = !error && tracker.isOver;
    yield { tracker, changed, elapsedMs: source.nowMs() - beginMs, pollError, isOver };
  }
}

/** Reports each move's initial state and every change. Returns false if interrupted. */
export async function watchChanges(
  source: WatchSource,
  onChange: (move: ShownMove) => Promise<void>,
): Promise<boolean> {
  for await (const { changed, isOver } of pollMoves(source)) {
    for (const move of changed) await onChange(move);
    if (isOver) return true;
  }
  return false;
}

/** Redraws the moves in place, if there are any. The last frame stays on screen. Returns false if interrupted. */
export async function watchLive(source: WatchSource, terminal: Terminal): Promise<boolean> {
  const frame = new Frame(terminal);
  try {
    for await (const { tracker, elapsedMs, pollError, isOver } of pollMoves(source)) {
      const { moves } = tracker;
      if (moves.length > 0) frame.draw(liveLines(moves, elapsedMs, pollError, terminal));
      if (isOver) return true;
    }
    return false;
  } finally {
    frame.end();
  }
}
