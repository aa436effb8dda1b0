import { formatCount } from '../../../packages/base/src/index.ts';
import { type Load, loadOf } from '../lib/load.ts';
import { RATE_KEPT, RELEASE } from '../lib/release.ts';
import { type Case, compiled, firstUse, layout, type Plan, row, type Subject, usual } from './cases.ts';
import { type LargeOptions, largePlanOf } from './large-rows.ts';
import { scanPlanOf } from './scan-rows.ts';

/** The rows of the table: what is measured on which cluster, and what it is divided by. */

const FEW_KEYS = 10_000;
const LARGE_VALUE_KEYS = 2_000;

/** Concurrent calls share batches, so the code that runs once per batch needs more of them. A scan reads 100 records. */
function warmupScaleOf(workload: Load['workload'], callers: number): number {
  return workload === 'scan' ? 0.25 : Math.cbrt(callers);
}

/** Three groups, whatever the number of stores. */
function spreadSubject(stores: number, keys: number): Subject {
  return {
    name: `${stores} stores`,
    system: 'flotilla',
    layout: { ...layout, stores, groups: 3 },
    data: loadOf('put', 1, keys),
  };
}

/** In the order of execution. The first has a long warm-up, because up to nine processes compile on the same cores. */
export function spreadCases(stores: number, keys: number): Record<'put2048' | 'put512' | 'get', Case> {
  const subject = spreadSubject(stores, keys);
  return {
    put2048: { subject, load: loadOf('put', 2_048, keys), stretch: { warmup: 4, seconds: 1.5 } },
    put512: { subject, load: loadOf('put', 512, keys), stretch: { warmup: 0.5, seconds: 1.5 } },
    get: { subject, load: loadOf('get', 512, keys), stretch: usual },
  };
}

function fewKeysCases(base: Subject): Record<'put' | 'largePut', Case> {
  const data = loadOf('put', 512, FEW_KEYS);
  const subject = { ...base, name: `${base.name} with ${formatCount(FEW_KEYS)} keys`, data };
  return {
    put: { subject, load: data, stretch: firstUse },
    largePut: {
      subject,
      load: { ...loadOf('put', 16, LARGE_VALUE_KEYS), valueBytes: 102_400 },
      stretch: usual,
    },
  };
}

export function planOf(keys: number, largeKeys: readonly number[], options: LargeOptions = {}): Plan {
  const data = loadOf('put', 1, keys);
  const flotilla: Subject = { name: 'Flotilla', system: 'flotilla', layout, data };
  const release: Subject = { name: RELEASE, system: RELEASE, layout, data };
  const etcd: Subject = { name: 'etcd', system: 'etcd', layout, data };
  const caseOf = (subject: Subject, workload: Load['workload'], callers: number): Case => ({
    subject,
    load: loadOf(workload, callers, keys),
    stretch: subject.system === 'etcd' ? compiled : usual,
    warmupScale: warmupScaleOf(workload, callers),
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
  const [ourFew, releasedFew] = [fewKeysCases(flotilla), fewKeysCases(release)];
  const scans = scanPlanOf(keys);
  const large = largePlanOf(keys, largeKeys, options);
  const [three, nine] = [spreadCases(3, keys), spreadCases(9, keys)];

  const rate = 'opsPerSecond';
  return {
    cases: [
      ...Object.values(released),
      ...Object.values(ours),
      ...Object.values(theirs).filter((each) => each !== theirs.scan),
      ...scans.cases,
      ...Object.values(releasedFew),
      ...Object.values(ourFew),
      ...large.cases,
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
          ['Gets/s, 512 callers', ours.get, released.get],
          ['Scans/s, 16 callers', ours.scan, released.scan],
        ] as const
      ).map(([name, of, to]) => row('release', `${name}, to ${RELEASE}`, rate, of, to, RATE_KEPT)),
      ...scans.rows,
      row(
        'overwrite',
        `Puts/s on ${formatCount(FEW_KEYS)} keys, to ${RELEASE}`,
        rate,
        ourFew.put,
        releasedFew.put,
        { least: 0.95 },
      ),
      row(
        'overwrite',
        `Puts/s of 100 KiB, 16 callers, to ${RELEASE}`,
        rate,
        ourFew.largePut,
        releasedFew.largePut,
        { least: 0.95 },
      ),
      ...large.rows,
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
