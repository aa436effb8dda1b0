import type { LogFields, LogLevel, LogSink } from '@flotilla/ports';
import type { MoveOrder } from '../move-order.ts';
import type { MoveStats } from '../stats.ts';

/** The window over which the copy rate is measured. */
const WINDOW_MS = 1_000;

/**
 * Logging and stats for one move while this store drives it. They reset with each new driver; the
 * authoritative state is in the groups' Raft logs.
 */
export class MoveLog {
  readonly order: MoveOrder;
  readonly beganAtMs: number;
  /** Why the move is blocked; empty while it makes progress. */
  problem = '';
  totalBytes = 0;
  pauseMs: number | undefined;
  restarts = 0;
  /** Number of failed digest checks. */
  mismatches = 0;
  #appliedBytes = 0;
  #windowAtMs: number;
  #windowBytes = 0;
  #windowRate: number | undefined;
  readonly #sink: LogSink;
  readonly #stats: MoveStats;

  constructor(order: MoveOrder, sink: LogSink, stats: MoveStats, nowMs: number) {
    this.order = order;
    this.beganAtMs = nowMs;
    this.#windowAtMs = nowMs;
    this.#sink = sink;
    this.#stats = stats;
  }

  /** Returns the bytes per second applied by the target; 0 before the first chunk. */
  rate(nowMs: number): number {
    const ageMs = nowMs - this.#windowAtMs;
    // The last window is stale after a period without chunks.
    const lastRate = ageMs > 3 * WINDOW_MS ? undefined : this.#windowRate;
    return lastRate ?? (this.#windowBytes * 1_000) / Math.max(1, ageMs);
  }

  /** Records admission. Time spent queued does not count towards the rate. */
  begun(isResumed: boolean, nowMs: number): void {
    this.#windowAtMs = nowMs;
    this.#windowBytes = 0;
    this.#windowRate = undefined;
    this.#line('info', isResumed ? 'move-resumed' : 'move-begun', {});
  }

  /** Counts a page or a delta that was applied. */
  chunkApplied(bytes: number, nowMs: number): void {
    this.#stats.bytes += bytes;
    this.#appliedBytes += bytes;
    this.#windowBytes += bytes;
    const ageMs = nowMs - this.#windowAtMs;
    if (ageMs < WINDOW_MS) return;
    this.#windowRate = (this.#windowBytes * 1_000) / ageMs;
    this.#windowAtMs = nowMs;
    this.#windowBytes = 0;
  }

  copyComplete(nowMs: number): void {
    const bytesPerSecond = Math.round(this.rate(nowMs));
    this.#line('info', 'move-copy-complete', {
      bytes: this.#appliedBytes,
      ms: this.#ageMs(nowMs),
      bytesPerSecond,
    });
  }

  frozen(revision: number): void {
    this.#line('info', 'move-frozen', { revision });
  }

  /** Records the activation of the shard. `freezeSentAtMs` is undefined if a previous driver sent the freeze. */
  active(freezeSentAtMs: number | undefined, nowMs: number): void {
    if (freezeSentAtMs !== undefined) {
      this.pauseMs = Math.round(nowMs - freezeSentAtMs);
      this.#stats.pauseMs.observe(this.pauseMs);
    }
    this.#line('info', 'move-active', { pauseMs: this.pauseMs, bytes: this.#appliedBytes });
  }

  restarted(why: string, base: number): void {
    this.restarts++;
    this.#stats.restarts++;
    this.#line('warn', 'move-restarted', { why, base, restarts: this.restarts });
  }

  digestMismatch(): void {
    this.mismatches++;
    this.#line('error', 'move-digest-mismatch', {
      mismatches: this.mismatches,
      what: 'the copy does not match the source; the shard is unavailable until it has been copied again',
    });
  }

  /** Logs a chunk that failed its checksum. */
  corruptChunk(storeId: string): void {
    this.#line('warn', 'move-piece-damaged', { from: storeId });
  }

  throttled(bytesPerSecond: number): void {
    this.#line('info', 'move-throttled', { bytesPerSecond });
  }

  /** Logs that the move is paused or being cancelled. */
  suspended(): void {
    this.#line('info', 'move-held-back', { bytes: this.#appliedBytes });
  }

  /** Logs that the source or target accepts no further steps of this move. */
  closed(where: 'source' | 'target'): void {
    this.#line('info', 'move-closed', { where });
  }

  ended(result: 'done' | 'cancelled', nowMs: number): void {
    this.#stats.ended[result]++;
    this.#line('info', `move-${result}`, { ms: this.#ageMs(nowMs), bytes: this.#appliedBytes });
  }

  #ageMs(nowMs: number): number {
    return Math.round(nowMs - this.beganAtMs);
  }

  #line(level: LogLevel, event: string, fields: LogFields): void {
    const { moveId, shard, source, target } = this.order;
    this.#sink.log(level, event, { moveId, shard, source, target, ...fields });
  }
}
