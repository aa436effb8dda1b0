import { type Load, loadOf } from '../lib/load.ts';
import { RATE_KEPT, RELEASE } from '../lib/release.ts';
import { type Case, compiled, layout, type Plan, row, type Subject, usual } from './cases.ts';

/** The rows on the range cache. */

const HOT_KEYS = 100;

export function scanPlanOf(keys: number): Plan {
  const data = loadOf('put', 1, keys);
  const subjectOf = (name: string, shards: number, env = {}): Subject => ({
    name,
    system: 'flotilla',
    layout: { ...layout, shards, env },
    data,
  });
  const scans = loadOf('scan', 16, keys);
  const shortScans: Load = { ...scans, scanDigits: 1 };
  const scanCase = (subject: Subject, load: Load, warmupScale = 2): Case => ({
    subject,
    load,
    stretch: subject.system === 'etcd' ? compiled : usual,
    warmupScale,
  });
  const scanCases = (subject: Subject): readonly [Case, Case] => [
    scanCase(subject, scans),
    scanCase(subject, shortScans),
  ];
  const otherCases = (subject: Subject, cachedBy?: Load): Record<'alone' | 'beside' | 'put', Case> => {
    const alone = { subject, load: loadOf('get', 4, HOT_KEYS), stretch: usual, warmupScale: 1, cachedBy };
    return {
      alone,
      beside: { ...alone, beside: { ...scans, callers: 4 } },
      put: { subject, load: loadOf('put', 512, keys), stretch: usual, warmupScale: 8, cachedBy },
    };
  };
  const standard = subjectOf('256 shards', 256);
  const uncached = subjectOf('256 shards without a range cache', 256, { FLOTILLA_RANGE_CACHE: 'off' });
  const small = {
    ...subjectOf('256 shards with 512 MiB', 256),
    memory: '512MiB',
    data: loadOf('put', 1, 2 * keys),
  };
  const ours = scanCases(standard);
  const etcd = scanCases({ name: 'etcd', system: 'etcd', layout, data });
  const [few, many] = [scanCases(subjectOf('64 shards', 64)), scanCases(subjectOf('1,024 shards', 1_024))];
  const [warm, cold] = [otherCases(standard, scans), otherCases(uncached)];
  const wide = { ...scans, keys: small.data.keys };
  const exceeding = scanCase(small, wide, 0.2);
  const released = scanCase({ ...small, name: `${RELEASE} with 512 MiB`, system: RELEASE }, wide, 0.2);
  const rate = 'opsPerSecond';
  return {
    cases: [
      ...etcd,
      ...ours,
      ...Object.values(warm),
      ...Object.values(cold),
      ...few,
      ...many,
      exceeding,
      released,
    ],
    rows: [
      row('scan', 'Scans/s of 10 records, 256 shards, to etcd', rate, ours[1], etcd[1], { least: 2 }),
      row('scan', 'Scans/s of 100 records, 256 shards, to etcd', rate, ours[0], etcd[0], { least: 1.3 }),
      row('scan-shards', 'Scans/s of 10 records, 1,024 shards to 64', rate, many[1], few[1], { least: 0.8 }),
      row('scan-shards', 'Scans/s of 100 records, 1,024 shards to 64', rate, many[0], few[0], { least: 0.8 }),
      row('scan-puts', 'Puts/s with a warm range cache, to without', rate, warm.put, cold.put, {
        least: 0.95,
      }),
      row('scan-gets', 'Get p99 beside cached scans, to alone', 'p99Ms', warm.beside, warm.alone, {
        most: 4,
      }),
      row('scan-gets', 'Get p99 beside uncached scans, to alone', 'p99Ms', cold.beside, cold.alone, {
        most: 4,
      }),
      row(
        'scan-large',
        `Scans/s of data that exceeds the cache, to ${RELEASE}`,
        rate,
        exceeding,
        released,
        RATE_KEPT,
      ),
    ],
  };
}
