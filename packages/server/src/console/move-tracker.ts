import type { ClusterOverview, MoveProgress, OverallProgress } from '@flotilla/wire';

/** The estimate uses the progress of this period, and needs at least the minimum. */
const WINDOW_MS = 30_000;
const WINDOW_MS_MIN = 3_000;

export function isOpen({ state }: MoveProgress): boolean {
  return state !== 'done' && state !== 'cancelled';
}

/** Sums up the shard moves of a join, leave or rebalance, and estimates when they finish. */
export class MoveTracker {
  /** The open and finished moves, by shard. Stores report only their latest finished moves. */
  readonly #shards = new Map<number, { readonly target: number; readonly bytes: number }>();
  #moveIds: ReadonlySet<number> = new Set();
  /** The remaining work at each update in the window. */
  #samples: { readonly atMs: number; readonly work: number }[] = [];

  /** Returns the overall progress of the open moves. `atMs` is monotonic. Returns undefined if no shard is moving. */
  update(atMs: number, overview: ClusterOverview): OverallProgress | undefined {
    const open = overview.moves.filter((move) => isOpen(move) && move.state !== 'cancelling');
    this.#track(open, overview);
    if (open.length === 0) return undefined;
    const totalBytes = [...this.#shards.values()].reduce((sum, { bytes }) => sum + bytes, 0);
    const bytesLeft = open.reduce(
      (sum, { shard, bytes }) => sum + Math.max(0, (this.#shards.get(shard)?.bytes ?? 0) - bytes),
      0,
    );
    // Each shard counts as one more byte, so that empty shards also make progress.
    const work = bytesLeft + open.length;
    const isPaused = open.every(({ state }) => state === 'paused');
    if (isPaused) this.#samples = [];
    return {
      shards: this.#shards.size - open.length,
      totalShards: this.#shards.size,
      bytes: totalBytes - bytesLeft,
      totalBytes,
      percent: Math.floor(100 * (1 - work / (totalBytes + this.#shards.size))),
      isPaused,
      etaMs: this.#estimate(atMs, work),
    };
  }

  #track(open: readonly MoveProgress[], { moves, owners, bytes }: ClusterOverview): void {
    const moveIds = new Set(open.map(({ moveId }) => moveId));
    const continued = [...moveIds].filter((moveId) => this.#moveIds.has(moveId));
    this.#moveIds = moveIds;
    if (continued.length === 0) this.#shards.clear();
    // New moves add work, which would look like negative progress.
    if (continued.length < moveIds.size) this.#samples = [];
    const done = moves.filter(({ state, moveId }) => state === 'done' && moveIds.has(moveId));
    for (const move of [...done, ...open]) {
      const { shard, target } = move;
      // A shard has no reported size while its group has no leader.
      const size = move.totalBytes || bytes[shard] || this.#shards.get(shard)?.bytes || 0;
      this.#shards.set(shard, { target, bytes: size });
    }
    const moving = new Set(open.map(({ shard }) => shard));
    for (const [shard, { target }] of this.#shards) {
      const wasCancelled = !moving.has(shard) && owners[shard] !== target;
      if (!wasCancelled) continue;
      this.#shards.delete(shard);
      this.#samples = [];
    }
  }

  #estimate(atMs: number, work: number): number | undefined {
    this.#samples = [...this.#samples.filter((sample) => sample.atMs >= atMs - WINDOW_MS), { atMs, work }];
    const [first = { atMs, work }] = this.#samples;
    const elapsedMs = atMs - first.atMs;
    if (elapsedMs < WINDOW_MS_MIN || first.work <= work) return undefined;
    return Math.round((work * elapsedMs) / (first.work - work));
  }
}
