import { createHistogram } from 'node:perf_hooks';
import { collectDefaultMetrics, Gauge, Registry } from '@prometheus-io/client';

/** The library samples the delay and the utilization of the event loop with timers, which would wake an idle process. */
const NEVER_MS = 2 ** 31 - 1;

/** The standard Node metrics for memory, CPU, garbage collection and event loop delay. */
export class ProcessMetrics {
  readonly #registry = new Registry();
  /** In µs, since the last scrape. */
  readonly #delays = createHistogram();

  constructor() {
    collectDefaultMetrics({
      register: this.#registry,
      eventLoopMonitoringPrecision: NEVER_MS,
      eventLoopUtilizationTimeout: NEVER_MS,
    });
    for (const kind of ['summary', 'histogram'])
      this.#registry.removeSingleMetric(`nodejs_eventloop_utilization_${kind}`);
    const delays = this.#delays;
    for (const statistic of ['min', 'max', 'mean', 'stddev'] as const)
      this.#replaceDelayMetric(statistic, () => delays[statistic]);
    for (const percent of [50, 90, 99])
      this.#replaceDelayMetric(`p${percent}`, () => delays.percentile(percent));
  }

  /** Records how late a timer has fired. */
  recordDelay(ms: number): void {
    this.#delays.record(Math.max(1, Math.round(1_000 * ms)));
  }

  async expose(): Promise<string> {
    const text = await this.#registry.metrics();
    this.#delays.reset();
    return text;
  }

  /** Returns a metric's type and help text. */
  describe(name: string): { readonly kind: string; readonly help: string } | undefined {
    const found = this.#registry.getMetricsAsArray().find((metric) => metric.name === name);
    return found === undefined ? undefined : { kind: String(found.type), help: found.help };
  }

  #replaceDelayMetric(statistic: string, microseconds: () => number): void {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    const help = this.describe(name)?.help ?? name;
    this.#registry.removeSingleMetric(name);
    const gauge: Gauge = new Gauge({
      name,
      help,
      registers: [this.#registry],
      collect: () => gauge.set(this.#delays.count === 0 ? 0 : microseconds() / 1e6),
    });
  }
}
