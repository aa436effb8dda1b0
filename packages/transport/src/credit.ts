/** What was lost is forgiven at the rate of one advance in so long. */
const FORGIVEN_MS = 1_000;
/** So many advances may be lost before there are no more. */
const LOSSES_MAX = 2;
/** However much was lost: honest newcomers must not pay for an attack long after it. */
const DEBT_MS_MAX = 10_000;

/**
 * Bytes that a newcomer may send before it has shown that they make sense. Any number of honest ones get their advance.
 * Whoever spends it on nothing and comes again would be read at full speed, so losses stop the lending for a while.
 */
export class Credit {
  readonly #advanceBytes: number;
  #forgivenAtMs = 0;

  constructor(advanceBytes: number) {
    this.#advanceBytes = advanceBytes;
  }

  /** Bytes for one newcomer; 0 while too much was lost lately. */
  advance(nowMs: number): number {
    return this.#forgivenAtMs - nowMs > LOSSES_MAX * FORGIVEN_MS ? 0 : this.#advanceBytes;
  }

  /** Somebody left who had spent so much of its advance, and never asked for what can be answered. */
  lose(bytes: number, nowMs: number): void {
    const debtMs = Math.max(0, this.#forgivenAtMs - nowMs) + (FORGIVEN_MS * bytes) / this.#advanceBytes;
    this.#forgivenAtMs = nowMs + Math.min(debtMs, DEBT_MS_MAX);
  }
}
