/** A closed loop over a workload of `flotilla bench`. */
export interface Load {
  readonly workload: 'put' | 'get' | 'scan' | 'txn' | 'watch';
  readonly callers: number;
  readonly keys: number;
  readonly valueBytes: number;
  /** A scan reads the keys that differ only in this many last digits. Default: 2. */
  readonly scanDigits?: number;
}

export interface Timing {
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/** Covers the operations that completed during the measurement. */
export interface Measurement {
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** Share of the callers that completed at least one operation. */
  readonly served: number;
}

export function loadOf(workload: Load['workload'], callers: number, keys = 100_000): Load {
  return { workload, callers, keys, valueBytes: 128 };
}
