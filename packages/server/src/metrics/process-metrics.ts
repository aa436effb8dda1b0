import { collectDefaultMetrics, Registry } from 'prom-client';

/** The delay of the event loop is sampled so often, ms: each sample wakes the process, even an idle one. */
export const LOOP_SAMPLE_MS = 20;

/** Memory, processor, garbage collection and delay of the event loop, under the names that all Node programs use. */
export class ProcessMetrics {
  readonly #registry = new Registry();

  constructor() {
    collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: LOOP_SAMPLE_MS });
  }

  expose(): Promise<string> {
    return this.#registry.metrics();
  }

  /** Kind and meaning of one of them. */
  describe(name: string): { readonly kind: string; readonly help: string } | undefined {
    const found = this.#registry.getMetricsAsArray().find((metric) => metric.name === name);
    return found === undefined ? undefined : { kind: String(found.type), help: found.help };
  }
}
