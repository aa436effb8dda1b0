import { collectDefaultMetrics, Registry } from 'prom-client';

/** Sampling interval for event loop delay. Each sample wakes the process, even when idle. */
export const LOOP_SAMPLE_MS = 20;

/** The standard Node metrics for memory, CPU, garbage collection and event loop delay. */
export class ProcessMetrics {
  readonly #registry = new Registry();

  constructor() {
    collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: LOOP_SAMPLE_MS });
  }

  expose(): Promise<string> {
    return this.#registry.metrics();
  }

  /** Returns a metric's type and help text. */
  describe(name: string): { readonly kind: string; readonly help: string } | undefined {
    const found = this.#registry.getMetricsAsArray().find((metric) => metric.name === name);
    return found === undefined ? undefined : { kind: String(found.type), help: found.help };
  }
}
