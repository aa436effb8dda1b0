/**
 * Chooses the merges that free space. A merge is due only where it frees a given share of what it rewrites, so its cost is
 * in proportion to the writes that made it necessary.
 */
import type { KeyRange } from '../../key-range.ts';
import { ALL_KEYS } from '../keys.ts';
import type { TableFormat } from '../table/format.ts';
import type { Usage } from '../table/table-writer.ts';
import type { LsmTuning } from '../tuning.ts';
import { spanOf } from './merge-policy.ts';
import { SMALL_TABLE } from './merge-step.ts';
import { type RangeUsage, totalUsage, trimmedBytes, usageByRange } from './space-usage.ts';
import type { MergeScope } from './unreadable-ranges.ts';
import type { RunSpan, Slice, SortedRun, Version } from './version.ts';

/** While disk space is short, almost any gain is worth a merge. */
const SHORT_EXCESS_MAX = 1 / 256;
/** Under load, a merge must free this share of a full table. */
const GAIN_TABLES_MIN = 1 / 32;

export type SpaceNeed = 'busy' | 'idle' | 'short';

export interface SpaceMerge {
  readonly runs: RunSpan;
  readonly range: KeyRange;
  /** Whether the merge covers most of the data, so that other merges of its runs would be wasted. */
  readonly isMajor: boolean;
}

interface Candidate extends SpaceMerge {
  /** The bytes that it frees for each byte that it rewrites. */
  readonly excess: number;
}

/**
 * Returns a merge for the deletes whose sizes are unknown. A tombstone of an older table format has no size for its
 * record. A partial merge would count that record as empty.
 */
export function uncountedDeletes(
  { version, mergeable }: MergeScope,
  format: TableFormat,
): SpaceMerge | undefined {
  const isUncounted = ({ table }: Slice): boolean =>
    table !== undefined && table.format < format && table.tombstones > 0;
  if (!mergeable.some(({ slices }) => slices.some(isUncounted))) return undefined;
  return { runs: spanOf(version), range: ALL_KEYS, isMajor: true };
}

/**
 * Chooses the merge that is most worthwhile for the space that it frees. No merge in progress reads the `unused`
 * runs.
 */
export function mostProfitable(
  scope: MergeScope,
  unused: readonly SortedRun[],
  need: SpaceNeed,
  tuning: LsmTuning,
): SpaceMerge | undefined {
  const obsolete = obsoleteRange(scope, need, tuning);
  const trimmed = trimmedRange(unused, scope.version, need, tuning);
  return (trimmed?.excess ?? 0) > (obsolete?.excess ?? 0) ? trimmed : obsolete;
}

function limitsOf(need: SpaceNeed, tuning: LsmTuning): { excessMax: number; gainMin: number } {
  if (need === 'busy') return { excessMax: tuning.excessMax, gainMin: GAIN_TABLES_MIN * tuning.tableBytes };
  return { excessMax: need === 'idle' ? tuning.idleExcessMax : SHORT_EXCESS_MAX, gainMin: 0 };
}

function liveBytes({ dataBytes, obsoleteBytes }: Usage): number {
  return Math.max(1, dataBytes - obsoleteBytes);
}

function excessOf(usage: Usage | undefined): number {
  return usage === undefined ? 0 : usage.obsoleteBytes / liveBytes(usage);
}

/** The range that frees the most for its cost, together with those of its neighbours that will soon be due. */
function obsoleteRange(
  { version, mergeable }: MergeScope,
  need: SpaceNeed,
  tuning: LsmTuning,
): Candidate | undefined {
  const { excessMax, gainMin } = limitsOf(need, tuning);
  // A tombstone of table format 1 may hide a value far above the average size.
  const ranges = usageByRange(
    mergeable,
    tuning.tableBytes / 2,
    need === 'short' ? tuning.tableBytes : undefined,
  );
  let best: RangeUsage | undefined;
  for (const range of ranges)
    if (range.obsoleteBytes > gainMin && excessOf(range) > Math.max(excessMax, excessOf(best))) best = range;
  if (best === undefined) return undefined;
  let first = ranges.indexOf(best);
  let last = first;
  while (excessOf(ranges[first - 1]) > excessMax / 2) first--;
  while (excessOf(ranges[last + 1]) > excessMax / 2) last++;
  const newer = newerRunsFirst(best, excessMax / 2);
  const { dataBytes } = totalUsage(ranges.slice(first, last + 1));
  return {
    excess: excessOf(best),
    runs: newer ?? spanOf(version),
    range: { from: (ranges[first] as RangeUsage).from, to: (ranges[last] as RangeUsage).to },
    isMajor: newer === undefined && dataBytes > totalUsage(ranges).dataBytes / 2,
  };
}

/**
 * The runs above the largest one, if the obsolete bytes may lie mostly in them. Their merge frees those bytes cheaply, and
 * then shows exactly how much is obsolete below.
 */
function newerRunsFirst(range: RangeUsage, excessMax: number): RunSpan | undefined {
  const sizes = range.runs.map(({ dataBytes }) => dataBytes);
  const newer = range.runs.slice(0, sizes.lastIndexOf(Math.max(...sizes)));
  if (newer.length < 2) return undefined;
  const belowMin = Math.max(
    totalUsage(range.runs.slice(newer.length - 1)).obsoleteBytes,
    range.obsoleteBytes - totalUsage(newer).dataBytes,
  );
  return belowMin > excessMax * liveBytes(range) ? undefined : spanOf(newer);
}

/** Slices of one of `runs` whose files are to a large part unused. A copy of the slices frees those files. */
function trimmedRange(
  runs: readonly SortedRun[],
  version: Version,
  need: SpaceNeed,
  tuning: LsmTuning,
): Candidate | undefined {
  const { excessMax, gainMin } = limitsOf(need, tuning);
  const trimmed = trimmedBytes(version);
  const excessIn = ({ table }: Slice): number => {
    const bytes = table === undefined ? 0 : (trimmed.get(table.number) ?? 0);
    return table !== undefined && bytes > gainMin ? bytes / Math.max(1, table.footerAt - bytes) : 0;
  };
  let best: { readonly run: SortedRun; readonly slice: Slice } | undefined;
  let excess = excessMax;
  for (const run of runs) {
    for (const slice of run.slices) {
      if (excessIn(slice) <= excess) continue;
      best = { run, slice };
      excess = excessIn(slice);
    }
  }
  if (best === undefined) return undefined;
  // Small tables between the slices are included. Otherwise each slice would become a table of its own.
  const lastOf = (following: readonly Slice[]): Slice => {
    let last = following[0] as Slice;
    for (const slice of following) {
      if (excessIn(slice) > excessMax) last = slice;
      else if ((slice.table?.bytes ?? 0) >= SMALL_TABLE * tuning.tableBytes) break;
    }
    return last;
  };
  const { slices } = best.run;
  const at = slices.indexOf(best.slice);
  const range = { from: lastOf(slices.slice(0, at + 1).reverse()).from, to: lastOf(slices.slice(at)).to };
  return { runs: spanOf([best.run]), range, isMajor: false, excess };
}
