import { totalUsage, trimmedBytes, usageByRange } from './space-usage.ts';
import { tablesOf, type Version } from './version.ts';

export interface LsmStats {
  readonly runs: number;
  readonly tables: number;
  readonly tableBytes: number;
  /** What a full merge would free, if the obsolete records are as compressible as the others. */
  readonly excessBytes: number;
  /** The keys and values of the current records, before compression. */
  readonly liveBytes: number;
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
  const { dataBytes, obsoleteBytes } = totalUsage(usageByRange(version, Number.POSITIVE_INFINITY));
  const trimmed = [...trimmedBytes(version).values()].reduce((sum, bytes) => sum + bytes, 0);
  const excessBytes = trimmed + ((tableBytes - trimmed) * obsoleteBytes) / Math.max(1, dataBytes);
  return {
    runs: version.length,
    tables: tables.length,
    tableBytes,
    excessBytes: Math.min(Math.ceil(excessBytes), tableBytes),
    liveBytes: Math.max(0, Math.round(dataBytes - obsoleteBytes)),
  };
}
