import { Histogram } from '@flotilla/base';

/** Counts the replies of the HTTP API. */
export class HttpTotals {
  requests = 0;
  failures = 0;
  readonly byStatus: Map<number, number> = new Map();
  readonly durationsMs: Histogram = new Histogram();

  /** A watch or a lock wait has no duration, because its caller chooses it. */
  count(status: number, durationMs: number | undefined): void {
    this.requests++;
    if (status === 429 || status >= 500) this.failures++;
    this.byStatus.set(status, (this.byStatus.get(status) ?? 0) + 1);
    if (durationMs !== undefined) this.durationsMs.observe(durationMs);
  }
}
