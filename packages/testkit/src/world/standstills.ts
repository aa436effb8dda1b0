/** The periods in which a machine was paused together with both its clocks. Its store cannot count them as time that has passed. */
export class Standstills {
  readonly #nowMs: () => number;
  readonly #periods: { readonly fromMs: number; toMs: number }[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Returns the function that ends the period. */
  begin(): () => void {
    const period = { fromMs: this.#nowMs(), toMs: Number.POSITIVE_INFINITY };
    this.#periods.push(period);
    return () => {
      period.toMs = this.#nowMs();
    };
  }

  /** The earliest time that a store can take for `sinceMs`. */
  earliest(sinceMs: number): number {
    return this.#periods.reduceRight(
      (since, { fromMs, toMs }) => (toMs < since ? since : since - (Math.min(toMs, this.#nowMs()) - fromMs)),
      sinceMs,
    );
  }
}
