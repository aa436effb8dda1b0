import { must } from '@flotilla/base';
import { MovePhase } from '@flotilla/wire';
import type { MoveEnd, ReportedMove } from '../commands/settle.ts';
import type { ControllerHarness } from './harness.ts';

/**
 * Models the data groups' side of moves. Each move is decided once, in the log of its source (or of its
 * target if it has no source). Reports of the decision may be delayed, duplicated and reordered.
 */
interface MoveProgress {
  readonly shard: number;
  readonly moveId: number;
  readonly source: number;
  readonly target: number;
  state: 'open' | 'frozen' | 'active' | 'closed';
}

export class MoveModel {
  readonly #harness: ControllerHarness;
  readonly #moves = new Map<string, MoveProgress>();
  /** The serving group of each shard; 0 if the shard is unassigned or frozen. */
  readonly serving: number[];

  constructor(harness: ControllerHarness) {
    this.#harness = harness;
    this.serving = harness.config.shards.map(() => 0);
  }

  /**
   * Advances a move by one step. With `isEager`, the driver has not seen a cancellation. Returns false if no
   * move is open.
   */
  advance(shard: number, isEager: boolean): boolean {
    const progress = this.#progressOf(shard);
    if (progress === undefined) return false;
    const isCancelling = this.#harness.config.shards[shard]?.intent?.phase === MovePhase.cancelling;
    if (progress.state === 'open') {
      if (isCancelling && !isEager) progress.state = 'closed';
      else if (progress.source === 0) this.#activate(progress);
      else {
        progress.state = 'frozen';
        this.serving[shard] = 0;
      }
    } else if (progress.state === 'frozen') this.#activate(progress);
    return true;
  }

  #activate(progress: MoveProgress): void {
    progress.state = 'active';
    this.serving[progress.shard] = progress.target;
  }

  /** Returns all valid reports of one kind, including those of finished moves. */
  validReports(kind: MoveEnd): readonly ReportedMove[] {
    const states = { done: ['active'], cancelled: ['closed'], tooLate: ['frozen', 'active'] };
    return [...this.#moves.values()].filter(({ state, source }) =>
      kind === 'tooLate' && source === 0 ? state === 'active' : states[kind].includes(state),
    );
  }

  #progressOf(shard: number): MoveProgress | undefined {
    const { owner, intent } = must(this.#harness.config.shards[shard], 'only shards that exist move');
    if (intent === undefined) return undefined;
    const { moveId, target } = intent;
    const key = `${moveId} ${shard}`;
    const known = this.#moves.get(key);
    if (known !== undefined) return known;
    const progress: MoveProgress = { shard, moveId, source: owner, target, state: 'open' };
    this.#moves.set(key, progress);
    return progress;
  }
}
