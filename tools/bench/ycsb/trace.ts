import { seededRandom } from '../../../packages/cli/src/bench/random.ts';
import { scrambledZipfian, zipfian } from './distributions.ts';

/** Generates the requests of the YCSB core workloads. replay.ts sends them to Flotilla, and etcd/replay.go to etcd. */

/** Ten fields of 100 bytes, stored as one value. */
export const RECORD_BYTES = 1_000;
const SCAN_RECORDS_MAX = 100;

type Kind = 'read' | 'readLatest' | 'update' | 'insert' | 'scan' | 'readModifyWrite';

export interface Request {
  readonly kind: Kind;
  /** For `readLatest`, it counts back from the newest record. An insert takes the next unused number instead. */
  readonly record: number;
  /** How many records a scan returns. */
  readonly limit?: number;
  /** A key after the last record of a scan. Without it, etcd would count all later keys. */
  readonly to?: string;
}

export interface Trace {
  /** Ends each inserted key, so that a workload does not overwrite the inserts of another. */
  readonly suffix: string;
  /** All callers take from this one sequence, which repeats. */
  readonly requests: readonly Request[];
}

export type Letter = 'a' | 'b' | 'c' | 'd' | 'e' | 'f';

const mixes: Readonly<Record<Letter, readonly [percent: number, kind: Kind, otherwise: Kind]>> = {
  a: [50, 'read', 'update'],
  b: [95, 'read', 'update'],
  c: [100, 'read', 'read'],
  d: [95, 'readLatest', 'insert'],
  e: [95, 'scan', 'insert'],
  f: [50, 'read', 'readModifyWrite'],
};

/** Hashed, so that inserts are spread over the key range. The odd factor keeps the keys distinct. */
export function recordKey(record: number): string {
  return `user${String(Math.imul(record, 0x9e3779b9) >>> 0).padStart(10, '0')}`;
}

function scansOf(records: number): (record: number, wanted: number) => Request {
  const sorted = Array.from({ length: records }, (_, record) => recordKey(record)).sort();
  const positions = new Map(sorted.map((key, at) => [key, at]));
  return (record, wanted) => {
    const first = positions.get(recordKey(record)) as number;
    const limit = Math.min(wanted, records - first);
    return { kind: 'scan', record, limit, to: `${sorted[first + limit - 1]}~` };
  };
}

export function traceOf(letter: Letter, records: number, length: number, seed: number): Trace {
  const random = seededRandom(seed);
  const uniform = (): number => random(2 ** 32) / 2 ** 32;
  const [popular, age, scan] = [scrambledZipfian(records), zipfian(records), scansOf(records)];
  const [percent, usual, otherwise] = mixes[letter];
  const next = (): Request => {
    const kind = random(100) < percent ? usual : otherwise;
    if (kind === 'insert') return { kind, record: 0 };
    if (kind === 'readLatest') return { kind, record: age(uniform()) };
    const record = popular(uniform());
    return kind === 'scan' ? scan(record, 1 + random(SCAN_RECORDS_MAX)) : { kind, record };
  };
  return { suffix: letter, requests: Array.from({ length }, next) };
}
