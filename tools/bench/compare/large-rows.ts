import { formatCount } from '../../../packages/base/src/index.ts';
import { loadOf } from '../lib/load.ts';
import { COST_KEPT, RATE_KEPT, RELEASE } from '../lib/release.ts';
import { type Case, compiled, firstUse, layout, type Plan, row, type Subject, usual } from './cases.ts';
import { type DiskMode, READ_DELAY_MS } from './disk-control.ts';
import type { Records } from './records.ts';

/** The rows whose data sets are loaded once. Each case states whether its data is in the page cache. */

export interface LargeOptions {
  readonly memory?: string | undefined;
  readonly records?: Records | undefined;
}

/** So few that the warm-up brings them all into the record cache. */
const HOT_KEYS = 100;
const FIO_THREADS = 32;
/** The measurement covers several flushes and their merges. */
const sustained = { warmup: 2, seconds: 7 };
const rate = 'opsPerSecond';
const delay = `${READ_DELAY_MS} ms per read`;

function stored(system: Subject['system'], keys: number, options: LargeOptions = {}): Subject {
  const contents = `${formatCount(keys)} ${options.records === undefined ? 'keys' : 'records'}`;
  const name = `${system === 'flotilla' ? 'Flotilla' : system} with ${contents}`;
  return { name, system, layout, data: loadOf('put', 1, keys), isReused: true, ...options };
}

function caseOf(subject: Subject, disk: DiskMode, workload: 'get' | 'put', stretch: Case['stretch']): Case {
  return {
    subject,
    disk,
    load: loadOf(workload, 512, subject.data.keys),
    stretch,
    warmupScale: disk === 'cached' ? 8 : 0,
  };
}

/** In the order of execution. They precede the cached cases, which fill the record cache. */
function uncachedCases(subject: Subject): Record<'get' | 'slowGet' | 'put' | 'slowPut', Case> {
  // Replies come in a few large batches per second, so a short measurement would be imprecise.
  const slow = { warmup: 0.5, seconds: 2 };
  return {
    get: caseOf(subject, 'uncached', 'get', firstUse),
    slowGet: caseOf(subject, 'slow', 'get', slow),
    put: caseOf(subject, 'uncached', 'put', firstUse),
    slowPut: caseOf(subject, 'slow', 'put', slow),
  };
}

function randomPlan(keys: number, small: Case, { memory }: LargeOptions): Plan {
  const [flotilla, etcd] = [stored('flotilla', keys, { memory }), stored('etcd', keys)];
  const [ours, released] = [uncachedCases(flotilla), uncachedCases(stored(RELEASE, keys, { memory }))];
  const fio: Case = { subject: stored('fio', keys), load: loadOf('get', FIO_THREADS, keys), stretch: usual };
  const alone: Case = { subject: flotilla, disk: 'slow', load: loadOf('get', 4, HOT_KEYS), stretch: usual };
  const beside: Case = { ...alone, beside: loadOf('scan', 4, keys) };
  const get = caseOf(flotilla, 'cached', 'get', usual);
  const put = caseOf(flotilla, 'cached', 'put', sustained);
  const etcdGet = caseOf(etcd, 'cached', 'get', usual);
  const etcdPut = caseOf(etcd, 'cached', 'put', { ...compiled, seconds: 3 });
  const size = `${formatCount(keys)} keys`;
  const toSmall = `${size} to ${formatCount(small.load.keys)}`;
  const toRelease = `${size}, to ${RELEASE}`;
  return {
    cases: [
      fio,
      ...Object.values(released),
      ...Object.values(ours),
      alone,
      beside,
      get,
      put,
      etcdGet,
      etcdPut,
    ],
    rows: [
      row('uncached', `Uncached gets/s, ${toRelease}`, rate, ours.get, released.get, RATE_KEPT),
      row('uncached', `Uncached puts/s, ${toRelease}`, rate, ours.put, released.put, RATE_KEPT),
      row('uncached', `Uncached gets/s, ${size}, to reads of fio`, rate, ours.get, fio),
      row('uncached', `Uncached puts/s, ${size}, to reads of fio`, rate, ours.put, fio),
      row('slow', `Gets/s, ${delay}, ${toRelease}`, rate, ours.slowGet, released.slowGet, RATE_KEPT),
      row('slow', `Puts/s, ${delay}, ${toRelease}`, rate, ours.slowPut, released.slowPut, RATE_KEPT),
      row('isolation', `Cached get p99 beside scans, ${delay}, ${size}, to alone`, 'p99Ms', beside, alone, {
        most: 3,
      }),
      row('cached', `Cached gets/s, ${size}, to etcd`, rate, get, etcdGet, { least: 10 }),
      row('cached', `Cached puts/s, ${size}, to etcd`, rate, put, etcdPut, { least: 3 }),
      row('large', `Cached puts/s, ${toSmall}`, rate, put, small, { least: 0.5 }),
      row('large', `Cached put p99, ${toSmall}`, 'p99Ms', put, small, { most: 3 }),
    ],
  };
}

/** Nothing writes to these data sets, so their tables stay as `compact` left them. */
function recordsPlan(keys: number, options: LargeOptions): Plan {
  const ours = caseOf(stored('flotilla', keys, options), 'cached', 'get', firstUse);
  const released = caseOf(stored(RELEASE, keys, options), 'cached', 'get', firstUse);
  const toRelease = `${formatCount(keys)} records of the file, to ${RELEASE}`;
  return {
    cases: [released, ours],
    rows: [
      row('records', `Tables, ${toRelease}`, 'tableBytes', ours, released, COST_KEPT),
      row('records', `Cached gets/s, ${toRelease}`, rate, ours, released, RATE_KEPT),
    ],
  };
}

export function largePlanOf(smallKeys: number, largeKeys: readonly number[], options: LargeOptions): Plan {
  const small = caseOf(stored('flotilla', smallKeys, { memory: options.memory }), 'cached', 'put', sustained);
  const plans = largeKeys.flatMap((keys) => [randomPlan(keys, small, options), recordsPlan(keys, options)]);
  return { cases: [small, ...plans.flatMap(({ cases }) => cases)], rows: plans.flatMap(({ rows }) => rows) };
}
