import type { Prng } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import { openMoves } from './admin-requests.ts';
import type { Decision } from './operator.ts';

/** Doublings in one run. The second meets cursors and retries that are two depths behind. */
export const DOUBLINGS_MAX = 2;
/** The time for moves between two doublings. */
const PAUSE_MS = 2_000;

/** The decisions of an operator who doubles the shard count from a given time on. */
export class Doubler {
  readonly #now: () => number;
  #dueAtMs: number;

  constructor(now: () => number, delayMs: number) {
    this.#now = now;
    this.#dueAtMs = now() + delayMs;
  }

  /** Cancels the moves that prevent a doubling, starts it, and occasionally pauses it. */
  readonly decide: Decision = ({ random, config }) => {
    const open = config.extensions?.doubling;
    if (open !== undefined) {
      this.#dueAtMs = this.#now() + PAUSE_MS;
      if (!random.chance(open.paused ? 0.3 : 0.03)) return undefined;
      const method = open.paused ? 'resume' : 'pause';
      return {
        method,
        params: { moveId: open.id, shard: undefined },
        words: `${method} of doubling ${open.id}`,
      };
    }
    if (!this.#isDue(config)) return undefined;
    const moves = openMoves(config);
    const moveId = moves[random.below(Math.max(1, moves.length))]?.moveId;
    if (moveId !== undefined && random.chance(0.8))
      return { method: 'cancel', params: { moveId, shard: undefined }, words: `cancel of move ${moveId}` };
    const from = config.shards.length;
    return {
      method: 'doubleShards',
      params: { plan: false, from, force: false },
      words: `doubling of ${from} shards`,
    };
  };

  /** Whether a move or a backup should be skipped. Most are while a doubling is due, because they would prevent it. */
  holdsOff(config: ClusterConfig | undefined, random: Prng): boolean {
    return config !== undefined && this.#isDue(config) && random.chance(0.95);
  }

  #isDue(config: ClusterConfig): boolean {
    return this.#now() >= this.#dueAtMs && (config.depth ?? 0) < DOUBLINGS_MAX;
  }
}
