import type { Load } from '../lib/load.ts';
import type { Target } from '../lib/ratios.ts';
import type { RELEASE } from '../lib/release.ts';
import type { DiskMode } from './disk-control.ts';
import type { Layout } from './flotilla.ts';
import type { Records } from './records.ts';

/** One cluster per round. */
export interface Subject {
  readonly name: string;
  readonly system: 'flotilla' | typeof RELEASE | 'etcd' | 'fio';
  /** Ignored by etcd and fio. */
  readonly layout: Layout;
  /** Every key of this load is stored before the first case. */
  readonly data: Load;
  /** Default: random values. */
  readonly records?: Records | undefined;
  /** The memory budget of each store. */
  readonly memory?: string | undefined;
  /** Its data is loaded and compacted once, and the cluster is restarted for each round. */
  readonly isReused?: boolean;
}

export interface Case {
  readonly subject: Subject;
  readonly load: Load;
  /** Multiplies the warm-up and the duration of the measurement. */
  readonly stretch: { readonly warmup: number; readonly seconds: number };
  /** Operations before the timed warm-up, as a multiple of `--warmup-ops`. Default: none. */
  readonly warmupScale?: number;
  /** By default, the page cache is left to the kernel. */
  readonly disk?: DiskMode;
  /** Scans that run before the warm-up, to fill the range cache. */
  readonly cachedBy?: Load | undefined;
  /** The load of a second client. */
  readonly beside?: Load;
}

export interface Row {
  /** Selects the row on the command line. Related rows share it. */
  readonly id: string;
  readonly name: string;
  readonly field: 'opsPerSecond' | 'p50Ms' | 'p99Ms' | 'busiestUs' | 'tableBytes';
  readonly of: Case;
  readonly to: Case;
  readonly target?: Target;
}

export interface Plan {
  /** In the order of execution. The cases of a subject are adjacent. */
  readonly cases: readonly Case[];
  readonly rows: readonly Row[];
}

export const layout: Layout = { stores: 3, shards: 64 };
export const usual: Case['stretch'] = { warmup: 1, seconds: 1 };
/** etcd has no JIT compiler to warm up. */
export const compiled: Case['stretch'] = { warmup: 0.25, seconds: 1 };
/** A store must first compile the code of a new workload, and fill its caches. */
export const firstUse: Case['stretch'] = { warmup: 2, seconds: 1 };

export function row(id: string, name: string, field: Row['field'], of: Case, to: Case, target?: Target): Row {
  return { id, name, field, of, to, ...(target === undefined ? {} : { target }) };
}
