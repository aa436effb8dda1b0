const PERIOD_MS = 250;

interface Size {
  readonly length: number;
  readonly bytes: number;
}

interface Period {
  readonly startMs: number;
  endMs: number;
  operations: number;
  bytes: number;
  latencyMs: number;
}

function periodAt(nowMs: number): Period {
  return { startMs: nowMs, endMs: nowMs, operations: 0, bytes: 0, latencyMs: Number.POSITIVE_INFINITY };
}

/**
 * Measures how fast a lane with a standing backlog is served. Estimates use the better of the last two periods, so that
 * a single stall causes no refusal. They are 0 until two periods have passed.
 */
export class DrainRate {
  #current: Period | undefined;
  #past: readonly Period[] = [];

  get isKnown(): boolean {
    return this.#past.length === 2;
  }

  /** The time from sending a batch to its reply. */
  get latencyMs(): number {
    return this.#best(({ latencyMs }) => latencyMs);
  }

  /** The time to send a queue of this size. */
  waitMs({ length, bytes }: Size): number {
    return this.#best(
      (period) =>
        (period.endMs - period.startMs) * Math.min(length / period.operations, bytes / period.bytes),
    );
  }

  /** Without replies, the lane is idle or its group is unavailable. */
  forgetIfOld(nowMs: number): void {
    if (this.isKnown && nowMs - (this.#current as Period).endMs > 2 * (PERIOD_MS + this.latencyMs))
      this.reset();
  }

  reset(): void {
    if (this.#current === undefined) return;
    this.#current = undefined;
    this.#past = [];
  }

  /** Records the reply to a batch, while the lane has a backlog. */
  record(batch: Pick<Period, 'operations' | 'bytes'>, latencyMs: number, nowMs: number): void {
    const period = this.#current;
    if (period === undefined) {
      this.#current = periodAt(nowMs);
    } else {
      period.endMs = nowMs;
      period.operations += batch.operations;
      period.bytes += batch.bytes;
      period.latencyMs = Math.min(period.latencyMs, latencyMs);
      // The replies of a round trip can arrive together, so a period must cover a whole one.
      if (nowMs - period.startMs < Math.max(PERIOD_MS, period.latencyMs)) return;
      this.#past = [...this.#past.slice(-1), period];
      this.#current = periodAt(nowMs);
    }
  }

  #best(estimate: (period: Period) => number): number {
    return this.isKnown ? Math.min(...this.#past.map(estimate)) : 0;
  }
}
