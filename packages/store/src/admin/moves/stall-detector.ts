import type { MoveProgress, MoveState } from '@flotilla/wire';
import { bool, struct, text32, u16, u32, u53, type ValueOf } from '@flotilla/wire/layout';
import { PeriodicTask } from '../../node/periodic-task.ts';

const PERIOD_MS = 5_000;
/** A move without progress for this long is reported to the operator. */
const STUCK_MS = 60_000;
/** Maximum number of stalled moves reported. */
const STUCK_MAX = 50;

/** An open, unpaused move that has made no recent progress. */
export const stuckMove = struct({
  moveId: u53,
  shard: u16,
  source: u32,
  target: u32,
  isPastFreeze: bool,
  stillMs: u53,
  /** The cause according to the driver; may be empty. */
  problem: text32(4096),
});
export type StuckMove = ValueOf<typeof stuckMove>;

/** The normal sequence of states. */
const stages: readonly MoveState[] = ['waiting', 'copying', 'catching-up', 'cutting-over', 'serving'];

interface Sample {
  readonly stage: number;
  readonly bytes: number;
  readonly sinceMs: number;
}

/**
 * Samples the moves that this store drives and records when each last made progress. Being queued and
 * admitted again does not count as progress.
 */
export class MoveStallDetector {
  readonly #moves: () => readonly MoveProgress[];
  readonly #now: () => number;
  #seen = new Map<string, Sample>();
  readonly #task: PeriodicTask;

  constructor(moves: () => readonly MoveProgress[], now: () => number) {
    this.#moves = moves;
    this.#now = now;
    this.#task = new PeriodicTask(now, PERIOD_MS);
  }

  tick(): void {
    if (!this.#task.takeIfDue()) return;
    const now = this.#now();
    const seen = new Map<string, Sample>();
    const moves = this.#moves().filter((move) => !isPausedOrEnded(move));
    const anyRuns = moves.some(({ state }) => state !== 'waiting');
    for (const move of moves) {
      const former = this.#seen.get(nameOf(move));
      const stage = Math.max(stages.indexOf(move.state), former?.stage ?? -1);
      // Waiting for the first admission is not a stall.
      const isQueued = anyRuns && stage === 0 && move.state === 'waiting';
      const isUnchanged = !isQueued && former?.stage === stage && former.bytes === move.bytes;
      seen.set(nameOf(move), { stage, bytes: move.bytes, sinceMs: isUnchanged ? former.sinceMs : now });
    }
    this.#seen = seen;
  }

  stuck(): readonly StuckMove[] {
    const now = this.#now();
    const moves = this.#moves().filter((move) => !isPausedOrEnded(move));
    const anyRuns = moves.some(({ state }) => state !== 'waiting');
    const found: StuckMove[] = [];
    for (const move of moves) {
      const { moveId, shard, source, target, state, bytes, problem } = move;
      const seen = this.#seen.get(nameOf(move));
      // A queued move is not stalled while other moves are running.
      if (seen === undefined || seen.bytes !== bytes || (state === 'waiting' && anyRuns)) continue;
      const stillMs = Math.round(now - seen.sinceMs);
      if (stillMs < STUCK_MS) continue;
      const isPastFreeze = state === 'cutting-over' || state === 'serving';
      found.push({ moveId, shard, source, target, isPastFreeze, stillMs, problem });
      if (found.length === STUCK_MAX) break;
    }
    return found;
  }
}

function nameOf({ moveId, shard }: MoveProgress): string {
  return `${moveId}.${shard}`;
}

function isPausedOrEnded({ state }: MoveProgress): boolean {
  return state === 'paused' || state === 'done' || state === 'cancelled';
}
