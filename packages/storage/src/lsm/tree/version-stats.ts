import { excessBytes } from './merge-policy.ts';
import { tablesOf, type Version } from './version.ts';

export interface LsmStats {
  readonly runs: number;
  readonly tables: number;
  readonly tableBytes: number;
  /** An estimate of what a full merge would free. */
  readonly excessBytes: number;
}

const known = new WeakMap<Version, LsmStats>();

/** Visits the slices only once for each version. */
export function statsOf(version: Version): LsmStats {
  const stats = known.get(version) ?? count(version);
  known.set(version, stats);
  return stats;
}

function count(version: Version): LsmStats {
  const tables = [...tablesOf([version]).values()];
  const tableBytes = tables.reduce((sum, { bytes }) => sum + bytes, 0);
  return {
    runs: version.length,
    tables: tables.length,
    tableBytes,
    excessBytes: Math.min(Math.ceil(excessBytes(version)), tableBytes),
  };
}
