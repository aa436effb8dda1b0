import { Latencies } from './latencies.ts';
import type { LoadResult } from './load.ts';
import { type BenchSetup, checkSetup } from './setup.ts';

/** The result of a benchmark. The field names and their order are a public interface. */
export interface BenchResult {
  readonly workload: string;
  readonly callers: number;
  readonly seconds: number;
  readonly operations: number;
  readonly errors: number;
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
}

/** What `--out` writes and `--compare` and `advise` read. */
export interface BenchFile {
  readonly result: BenchResult;
  /** Absent in files of earlier releases. */
  readonly setup?: BenchSetup | undefined;
  /** Microseconds, as HdrHistogram's compressed base64. */
  readonly latencies: string;
}

export function resultOf(workload: string, callers: number, load: LoadResult): BenchResult {
  const { seconds, operations, errors, latencies } = load;
  return {
    workload,
    callers,
    seconds: Number(seconds.toFixed(3)),
    operations,
    errors,
    opsPerSecond: Math.round(operations / seconds),
    p50Ms: latencies.percentileMs(50),
    p99Ms: latencies.percentileMs(99),
    p999Ms: latencies.percentileMs(99.9),
    maxMs: latencies.maxMs,
  };
}

/** Throws if the text was not written by `bench --out`. */
export function parseBenchFile(text: string): BenchFile {
  const file = JSON.parse(text) as Partial<BenchFile> | null;
  const compared = [file?.result?.opsPerSecond, file?.result?.errors];
  if (compared.some((each) => typeof each !== 'number') || typeof file?.latencies !== 'string') {
    throw new Error('the result or the latencies are missing');
  }
  if (file.setup !== undefined) checkSetup(file.setup);
  Latencies.decode(file.latencies);
  return file as BenchFile;
}

const PERCENTILES = [50, 90, 99, 99.9, 99.99];

/** Returns table rows: metric, before, after, ratio. */
export function compareRows(before: BenchFile, after: BenchFile): (readonly string[])[] {
  const [then, now] = [Latencies.decode(before.latencies), Latencies.decode(after.latencies)];
  const row = (name: string, old: number, fresh: number, digits: number): readonly string[] => [
    name,
    old.toFixed(digits),
    fresh.toFixed(digits),
    old === 0 ? '' : `x ${(fresh / old).toFixed(2)}`,
  ];
  return [
    row('operations a second', before.result.opsPerSecond, after.result.opsPerSecond, 0),
    row('errors', before.result.errors, after.result.errors, 0),
    ...PERCENTILES.map((each) => row(`p${each} ms`, then.percentileMs(each), now.percentileMs(each), 2)),
    row('max ms', then.maxMs, now.maxMs, 2),
  ];
}
