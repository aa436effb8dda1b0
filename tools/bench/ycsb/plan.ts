import type { Measurement, Timing } from '../lib/load.ts';
import type { Letter } from './trace.ts';

/** What both systems measure in a round. */

export type Workload = Letter | 'put' | 'get';

/** In the order of the table. */
export const workloadNames: Readonly<Record<Workload, string>> = {
  a: 'A: 50% reads, 50% updates',
  b: 'B: 95% reads, 5% updates',
  c: 'C: reads',
  d: 'D: 95% recent reads, 5% inserts',
  e: 'E: 95% scans, 5% inserts',
  f: 'F: 50% reads, 50% read-modify-writes',
  put: 'Puts of 128 bytes',
  get: 'Gets of 128 bytes',
};

/** By the share of writes, because heavy writes slow down etcd's later reads: see `withLoadedEtcd`. */
export const executionOrder: readonly Workload[] = ['get', 'c', 'b', 'd', 'e', 'f', 'a', 'put'];

/** Each round starts with puts, or B and D would run uncompiled code. Few callers keep etcd's write buffer small. */
export const FIRST_PUT_CALLERS = 8;

export interface Plan {
  /** In the order of execution. */
  readonly workloads: readonly Workload[];
  /** Whether Flotilla also runs the rows with two clients. */
  readonly writer: boolean;
  readonly light: boolean;
  /** The number of YCSB records, and also of the keys of `put` and `get`. */
  readonly keys: number;
  readonly connections: number;
  readonly warmupOperations: number;
  readonly timing: Timing;
  traceFile(letter: Letter): string;
}

export type CaseName =
  | Workload
  | 'writer alone'
  | 'writer beside light'
  | 'light alone'
  | 'light beside greedy';

export type Report = (name: CaseName, found: Measurement) => void;

export interface System {
  readonly name: string;
  /** Leaves the data of a stopped cluster in the directory. */
  load(directory: string): Promise<void>;
  measure(directory: string, report: Report): Promise<void>;
}

export function isYcsb(workload: Workload): workload is Letter {
  return workload !== 'put' && workload !== 'get';
}

/** A scan reads 50 records on average, so E needs fewer operations. */
export function warmupOf({ warmupOperations }: Plan, phase: Workload | 'first puts'): number {
  if (phase === 'first puts') return Math.ceil(warmupOperations / 2);
  return phase === 'e' ? Math.ceil(warmupOperations / 10) : warmupOperations;
}
