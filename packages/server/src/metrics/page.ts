import { ProcessMetrics } from './process-metrics.ts';
import { namedQueueMetrics } from './queue-metrics.ts';
import { metricAreas } from './store-metrics.ts';

/** The standard Node metrics most relevant to a store. */
const processNames = [
  'process_resident_memory_bytes',
  'process_cpu_seconds_total',
  'process_start_time_seconds',
  'nodejs_eventloop_lag_p99_seconds',
  'nodejs_eventloop_lag_max_seconds',
  'nodejs_heap_size_used_bytes',
  'nodejs_external_memory_bytes',
  'nodejs_gc_duration_seconds',
];

const intro = `# Metrics

Each store serves \`GET /metrics\` in the Prometheus text format. This page is generated; update it with
\`npm test -- packages/server/src/metrics -u\`.

A name that ends in \`_total\` is a counter, which resets when the process starts. The others are gauges, unless they are marked as
histograms, whose buckets range from 0.1 ms to 10 s. Braces show a label. The number of series grows with the stores, but not with
shards or groups.
`;

/** Generates `docs/reference/metrics.md`. */
export function metricsPage(): string {
  const named = {
    title: 'Work queues by name',
    about:
      'These are served at `/metrics/queues`, which [needs a credential](../guide/queues.md#metrics-by-queue).\n\n',
    metrics: namedQueueMetrics,
  };
  const areas = [...metricAreas.map((area) => ({ ...area, about: '' })), named];
  const sections = areas.map(({ title, about, metrics }) => `## ${title}\n\n${about}${table(metrics)}`);
  const processMetrics = new ProcessMetrics();
  const rows = processNames.map((name) => ({
    name,
    kind: 'unknown',
    help: '',
    ...processMetrics.describe(name),
  }));
  const about =
    'These are some of the standard metrics of `@prometheus-io/client`. ' +
    "The delay of the event loop is the lateness of the store's ticks since the last scrape.";
  const process = `## Process\n\n${about}\n\n${table(rows)}`;
  return [intro, ...sections, process].join('\n');
}

interface Described {
  readonly name: string;
  readonly kind: string;
  readonly label?: string | undefined;
  readonly help: string;
}

/** Pads the columns as the formatter does. */
function table(metrics: readonly Described[]): string {
  const rows = metrics.map(({ name, kind, label, help }) => [
    label === undefined ? `\`${name}\`` : `\`${name}{${label}}\``,
    kind === 'histogram' ? `Histogram. ${help}` : help,
  ]);
  const all = [['Metric', 'Description'], ...rows];
  const widths = [0, 1].map((column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  const [head = '', ...lines] = all.map((row) => {
    return `| ${row.map((cell, column) => cell.padEnd(widths[column] as number)).join(' | ')} |\n`;
  });
  const rule = `| ${widths.map((width) => '-'.repeat(width)).join(' | ')} |\n`;
  return head + rule + lines.join('');
}
