import { formatCount } from '../../../packages/base/src/index.ts';
import { type Load, loadOf } from '../load.ts';
import type { Target } from '../ratios.ts';
import type { Layout } from './flotilla.ts';

/** The rows of the table: what is measured on which cluster, and what it is divided by. */

export const RELEASE = '0.2.0';

/** One cluster per round. */
export interface Subject {
  readonly name: string;
  readonly system: 'flotilla' | 'release' | 'etcd';
  /** Ignored by etcd. */
  readonly layout: Layout;
  /** Its data is loaded once per run, and the cluster is restarted for each round. */
  readonly isReused?: boolean;
}

export interface Case {
  readonly subject: Subject;
  readonly load: Load;
  /** Multiplies the warm-up and the duration of the measurement. */
  readonly stretch: { readonly warmup: number; readonly seconds: number };
}

export interface Row {
  /** Selects the row on the command line. Related rows share it. */
  readonly id: string;
  readonly name: string;
  readonly field: 'opsPerSecond' | 'p50Ms' | 'p99Ms' | 'busiestUs';
  readonly of: Case;
  readonly to: Case;
  readonly target?: Target;
}

export interface Plan {
  /** In the order of execution. The cases of a subject are adjacent. */
  readonly cases: readonly Case[];
  readonly rows: readonly Row[];
}

const LARGE_VALUE_KEYS = 2_000;
const layout: Layout = { stores: 3, shards: 64 };
const usual = { warmup: 1, seconds: 1 };
/** etcd has no JIT compiler to warm up. */
const compiled = { warmup: 0.25, seconds: 1 };
/** A restarted store must first fill its caches. The measurement covers several flushes and their merges. */
const sustained = { warmup: 6, seconds: 7 };

/** Three groups, whatever the number of stores. */
function spreadSubject(stores: number): Subject {
  return { name: `${stores} stores`, system: 'flotilla', layout: { ...layout, stores, groups: 3 } };
}

/** In the order of execution. The first has a long warm-up, because up to nine processes compile on the same cores. */
export function spreadCases(stores: number, keys: number): Record<'put2048' | 'put512' | 'get', Case> {
  const subject = spreadSubject(stores);
  return {
    put2048: { subject, load: loadOf('put', 2_048, keys), stretch: { warmup: 4, seconds: 1.5 } },
    put512: { subject, load: loadOf('put', 512, keys), stretch: { warmup: 0.5, seconds: 1.5 } },
    get: { subject, load: loadOf('get', 512, keys), stretch: usual },
  };
}

export function planOf(keys: number, largeKeys: readonly number[]): Plan {
  const flotilla: Subject = { name: 'Flotilla', system: 'flotilla', layout };
  const sharded: Subject = { ...flotilla, name: '256 shards', layout: { ...layout, shards: 256 } };
  const release: Subject = { name: RELEASE, system: 'release', layout };
  const etcd: Subject = { name: 'etcd', system: 'etcd', layout };
  const caseOf = (subject: Subject, workload: Load['workload'], callers: number): Case => ({
    subject,
    load: loadOf(workload, callers, keys),
    stretch: subject.system === 'etcd' ? compiled : usual,
  });
  // Reads come first, so that every system reads the data as it was loaded.
  const casesOf = (subject: Subject): Record<'get' | 'scan' | 'put512' | 'put16' | 'put1', Case> => ({
    get: caseOf(subject, 'get', 512),
    scan: caseOf(subject, 'scan', 16),
    put512: caseOf(subject, 'put', 512),
    put16: caseOf(subject, 'put', 16),
    put1: caseOf(subject, 'put', 1),
  });
  const [ours, theirs, released] = [casesOf(flotilla), casesOf(etcd), casesOf(release)];
  const [ourLargeValues, releasedLargeValues] = [flotilla, release].map(
    (subject): Case => ({
      subject,
      load: { ...loadOf('put', 16, LARGE_VALUE_KEYS), valueBytes: 102_400 },
      stretch: usual,
    }),
  ) as [Case, Case];
  const shardedScan = caseOf(sharded, 'scan', 16);
  const stored = (subject: Subject, count: number): Record<'get' | 'put', Case> => {
    const reused = { ...subject, name: `${subject.name} with ${formatCount(count)} keys`, isReused: true };
    return {
      get: { subject: reused, load: loadOf('get', 512, count), stretch: usual },
      put: { subject: reused, load: loadOf('put', 512, count), stretch: sustained },
    };
  };
  const small = stored(flotilla, keys).put;
  const large = largeKeys.map((count) => ({
    count,
    ours: stored(flotilla, count),
    theirs: stored(etcd, count),
  }));
  const [three, nine] = [spreadCases(3, keys), spreadCases(9, keys)];

  const row = (id: string, name: string, field: Row['field'], of: Case, to: Case, target?: Target): Row => ({
    id,
    name,
    field,
    of,
    to,
    ...(target === undefined ? {} : { target }),
  });
  const rate = 'opsPerSecond';
  const scans = (shards: number): string => `Scans/s, 16 callers, ${shards} shards, to etcd`;
  return {
    cases: [
      ...Object.values(released),
      releasedLargeValues,
      ...Object.values(ours),
      ourLargeValues,
      ...Object.values(theirs),
      shardedScan,
      small,
      ...large.flatMap((each) => [each.ours.get, each.ours.put, each.theirs.get, each.theirs.put]),
      ...[three, nine].flatMap(({ put2048, put512 }) => [put2048, put512]),
    ],
    rows: [
      row('put1', 'Put p50, 1 caller, to etcd', 'p50Ms', ours.put1, theirs.put1, { most: 1 }),
      row('put16', 'Puts/s, 16 callers, to etcd', rate, ours.put16, theirs.put16, { least: 2.5 }),
      row('put512', 'Puts/s, 512 callers, to etcd', rate, ours.put512, theirs.put512, { least: 10 }),
      row('get', 'Gets/s, 512 callers, to etcd', rate, ours.get, theirs.get),
      ...(
        [
          ['Puts/s, 1 caller', ours.put1, released.put1],
          ['Puts/s, 16 callers', ours.put16, released.put16],
          ['Puts/s, 512 callers', ours.put512, released.put512],
          ['Puts/s of 100 KiB, 16 callers', ourLargeValues, releasedLargeValues],
          ['Gets/s, 512 callers', ours.get, released.get],
          ['Scans/s, 16 callers', ours.scan, released.scan],
        ] as const
      ).map(([name, of, to]) => row('release', `${name}, to ${RELEASE}`, rate, of, to, { least: 0.9 })),
      row('scan64', scans(64), rate, ours.scan, theirs.scan, { least: 1 }),
      row('scan256', scans(256), rate, shardedScan, theirs.scan, { least: 0.7 }),
      ...large.flatMap(({ count, ours: { get, put }, theirs: reference }) => {
        const size = `${formatCount(count)} keys`;
        return [
          row('large', `Puts/s, ${size} to ${formatCount(keys)}`, rate, put, small, { least: 0.5 }),
          row('large', `Put p99, ${size} to ${formatCount(keys)}`, 'p99Ms', put, small, { most: 3 }),
          row('large-etcd', `Puts/s, ${size}, to etcd`, rate, put, reference.put, { least: 3 }),
          row('large-etcd', `Gets/s, ${size}, to etcd`, rate, get, reference.get, { least: 15 }),
        ];
      }),
      ...(['put512', 'put2048'] as const).map((load) => {
        const name = `Busiest store's CPU per put, ${formatCount(three[load].load.callers)} callers, 3 stores to 9`;
        return row('cpu', name, 'busiestUs', three[load], nine[load], { least: 2.5 });
      }),
    ],
  };
}

/** Keeps the rows with these IDs, and the cases that they need. */
export function select({ cases, rows }: Plan, ids: readonly string[]): Plan {
  const kept = rows.filter(({ id }) => ids.includes(id));
  return { rows: kept, cases: cases.filter((each) => kept.some(({ of, to }) => each === of || each === to)) };
}
