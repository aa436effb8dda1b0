import { hasEnded, moveName, type ShownMove } from '../config/move-text.ts';

/**
 * Tracks moves across polls. Each poll returns the active and recently finished moves. A move that disappears
 * has finished with an unknown result.
 */
export class MoveTracker {
  readonly #moves = new Map<string, ShownMove>();
  /** Moves that finished before the watch began. */
  readonly #old = new Set<string>();
  readonly #endedSince: number;
  #isFirstPoll = true;

  /** Of the moves that finished before the watch began, includes those of config `endedSince` and later ones. */
  constructor(endedSince: number) {
    this.#endedSince = endedSince;
  }

  /** Ordered by config, then by shard. */
  get moves(): readonly ShownMove[] {
    return [...this.#moves.values()].sort(
      (left, right) => left.moveId - right.moveId || left.shard - right.shard,
    );
  }

  get isOver(): boolean {
    return this.moves.every(hasEnded);
  }

  /** Merges a poll result and returns the moves that changed. */
  update(polled: readonly ShownMove[]): ShownMove[] {
    const gone = new Set(this.#moves.keys());
    const changed: ShownMove[] = [];
    const note = (move: ShownMove): void => {
      const name = moveName(move);
      const before = this.#moves.get(name);
      this.#moves.set(name, move);
      if (before === undefined || !isUnchanged(before, move)) changed.push(move);
    };
    for (const move of polled) {
      const name = moveName(move);
      gone.delete(name);
      if (this.#isFirstPoll && hasEnded(move) && move.moveId < this.#endedSince) this.#old.add(name);
      else if (!this.#old.has(name)) note(move);
    }
    this.#isFirstPoll = false;
    for (const name of gone) {
      const move = this.#moves.get(name);
      if (move === undefined || hasEnded(move)) continue;
      note({ ...move, state: 'ended', bytesPerSecond: 0, etaMs: undefined, problem: '' });
    }
    return changed;
  }
}

/** Ignores age, rate and ETA, which change on every poll. */
function isUnchanged(left: ShownMove, right: ShownMove): boolean {
  return (
    left.state === right.state &&
    left.bytes === right.bytes &&
    left.totalBytes === right.totalBytes &&
    left.pauseMs === right.pauseMs &&
    left.problem === right.problem
  );
}
