import { Histogram } from './histogram.ts';

/** A metric definition. Components count in plain fields, which are read only during a scrape. */
export interface Metric<Source> {
  readonly name: string;
  readonly kind: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  /** Must have low cardinality: peers or reasons, never shards. */
  readonly label?: string;
  /** Histograms hold milliseconds and are shown in seconds. */
  readonly read: (source: Source) => Reading;
}

export type Reading = number | Histogram | Iterable<readonly [labelValue: string | number, value: number]>;

/** Renders the Prometheus text format, version 0.0.4. */
export function expose<Source>(metrics: readonly Metric<Source>[], source: Source): string {
  let text = '';
  for (const { name, kind, help, label, read } of metrics) {
    text += `# HELP ${name} ${help}\n# TYPE ${name} ${kind}\n`;
    const reading = read(source);
    if (typeof reading === 'number') text += `${name} ${reading}\n`;
    else if (reading instanceof Histogram) text += bucketLines(name, reading);
    else for (const [of, value] of reading) text += `${name}{${label}="${escaped(String(of))}"} ${value}\n`;
  }
  return text;
}

function bucketLines(name: string, { bounds, counts, count, sum }: Histogram): string {
  let text = '';
  let upTo = 0;
  for (const [at, bound] of bounds.entries()) {
    upTo += counts[at] as number;
    text += `${name}_bucket{le="${bound / 1_000}"} ${upTo}\n`;
  }
  return `${text}${name}_bucket{le="+Inf"} ${count}\n${name}_sum ${sum / 1_000}\n${name}_count ${count}\n`;
}

function escaped(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
