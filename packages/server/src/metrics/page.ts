import { ProcessMetrics } from './process-metrics.ts';
import { metricAreas } from './store-metrics.ts';

/** Of the many that describe a Node process, those that say how a store is. */
const processNames = [
  'process_resident_memory_bytes',
  'process_cpu_seconds_total',
  'process_start_time_seconds',
  'nodejs_eventloop_lag_p99_seconds',
  'nodejs_eventloop_lag_max_seconds',
  'nodejs_heap_size_used_bytes',
  'nodejs_gc_duration_seconds',
];

const intro = `# Metrics

\`GET /metrics\` on the port of a store, in the text format of Prometheus. This page is made from the code and checked by a test; after a
change there, \`npm test -- packages/server/src/metrics -u\` writes it anew.

The number of series does not grow with shards or groups: what concerns groups is a sum, or the worst of them, and only the ten busiest are
named. It grows with the stores of the cluster (label \`peer\`). Counters begin at zero when the process starts. Durations are in
seconds; histograms of them have bounds from 0.1 ms to 10 s.

\`deploy/prometheus/rules.yaml\` has alerts that rest on these, each with a [runbook](../runbooks/README.md), and \`deploy/grafana/flotilla.json\` a
dashboard.
`;

/** The page for people: `docs/reference/metrics.md`. */
export function metricsPage(): string {
  const sections = metricAreas.map(({ title, metrics }) => {
    const rows = metrics.map(({ name, kind, label, help }) => [
      `\`${name}\``,
      label === undefined ? kind : `${kind} by \`${label}\``,
      help,
    ]);
    return `## ${title}\n\n${table(rows)}`;
  });
  const ofProcess = new ProcessMetrics();
  const rows = processNames.map((name) => {
    const { kind = 'unknown', help = '' } = ofProcess.describe(name) ?? {};
    return [`\`${name}\``, kind, help];
  });
  const process = `## The process\n\nBesides others that \`prom-client\` tells of every Node program:\n\n${table(rows)}`;
  return [intro, ...sections, process].join('\n');
}

function table(rows: readonly (readonly string[])[]): string {
  const all = [['metric', 'kind', 'meaning'], ...rows];
  const widths = [0, 1, 2].map((column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  const [head = '', ...lines] = all.map((row) => {
    return `| ${row.map((cell, column) => cell.padEnd(widths[column] as number)).join(' | ')} |\n`;
  });
  const rule = `| ${widths.map((width) => '-'.repeat(width)).join(' | ')} |\n`;
  return head + rule + lines.join('');
}
