import type { Terminal } from '../output.ts';
import { Frame } from '../text/frame.ts';
import { liveLines, type MoveInput } from '../text/moves.ts';
import { MoveTracker } from './tracker.ts';

/** Polls moves until all finish or the user interrupts. */

const POLL_MS = 300;
/** Consecutive poll failures tolerated, so that the watch survives leader changes. */
const FAILURES_MAX = 5;

export interface WatchSource {
  /** Returns active and recently finished moves. */
  readonly poll: () => Promise<readonly MoveInput[]>;
  /** Sleeps for `ms` or until aborted. */
  readonly pause: (ms: number) => Promise<void>;
  readonly nowMs: () => number;
  /** Stops the watch without an error. */
  readonly signal: AbortSignal;
  /** Include moves that finished before the watch began. */
  readonly all: boolean;
}

interface PollResult {
  readonly tracker: MoveTracker;
  /** Moves that changed in this poll. */
  readonly changed: readonly MoveInput[];
  readonly elapsedMs: number;
  /** Why the poll failed; empty on success. */
  readonly pollError: string;
  /** All moves have finished. */
  readonly isOver: boolean;
}

async function* pollMoves(source: WatchSource): AsyncGenerator<PollResult, void, undefined> {
  const { signal } = source;
  const tracker = new MoveTracker(source.all);
  const beginMs = source.nowMs();
  let failures = 0;
  while (!signal.aborted) {
    let changed: readonly MoveInput[] = [];
    let pollError = '';
    try {
      changed = tracker.update(await source.poll());
      failures = 0;
    } catch (error) {
      if (signal.aborted) return;
      failures++;
      const isTransient = (error as { readonly retry?: string }).retry === 'backoff';
      // Without an earlier result there is nothing to keep displaying.
      if (!isTransient || failures > FAILURES_MAX || tracker.moves.length === 0) throw error;
      pollError = `no response from the cluster: ${(error as Error).message}`;
    }
    const isOver = pollError === '' && tracker.isOver;
    yield { tracker, changed, elapsedMs: source.nowMs() - beginMs, pollError, isOver };
    if (isOver) return;
    await source.pause(POLL_MS);
  }
}

/** Reports each move's initial state and every change. Returns false if interrupted. */
export async function watchChanges(
  source: WatchSource,
  onChange: (move: MoveInput) => Promise<void>,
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
