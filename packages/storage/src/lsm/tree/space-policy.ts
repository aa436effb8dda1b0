/**
 * Chooses the merges that free space. A merge is due only where it frees a given share of what it rewrites, so its cost is
 * in proportion to the writes that made it necessary.
 */
import type { KeyRange } from '../../key-range.ts';
import type { Usage } from '../table/table-writer.ts';
import type { LsmTuning } from '../tuning.ts';
import { spanOf } from './merge-policy.ts';
import { type RangeUsage, totalUsage, trimmedBytes, usageByRange } from './space-usage.ts';
import type { MergeScope } from './unreadable-ranges.ts';
import type { Run, RunSpan, Slice, Version } from './version.ts';

/** While disk space is short, almost any gain is worth a merge. */
const SHORT_EXCESS_MAX = 1 / 256;
/** Under load, a merge must free this share of a full table. */
const GAIN_TABLES_MIN = 1 / 32;

export type SpaceNeed = 'busy' | 'idle' | 'short';

export interface SpaceMerge {
  readonly runs: RunSpan;
  readonly range: KeyRange;
  /** It covers most of the data, so other merges of its runs would be wasted. */
  readonly isMajor: boolean;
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
export function obsoleteRange(
  { version, mergeable }: MergeScope,
  need: SpaceNeed,
  tuning: LsmTuning,
): SpaceMerge | undefined {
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

/** Consecutive slices of one of `runs` whose files are to a large part unused. A copy of the slices frees those files. */
export function trimmedRange(
  runs: readonly Run[],
  version: Version,
  need: SpaceNeed,
  tuning: LsmTuning,
): SpaceMerge | undefined {
  const { excessMax, gainMin } = limitsOf(need, tuning);
  const trimmed = trimmedBytes(version);
  const isSparse = (slice: Slice | undefined): boolean => {
    if (slice?.table === undefined) return false;
    const bytes = trimmed.get(slice.table.number) ?? 0;
    return bytes > gainMin && bytes > excessMax * (slice.table.footerAt - bytes);
  };
  for (const run of runs) {
    const { slices } = run;
    const first = slices.findIndex(isSparse);
    if (first < 0) continue;
    let last = first;
    while (isSparse(slices[last + 1])) last++;
    const range = { from: (slices[first] as Slice).from, to: (slices[last] as Slice).to };
    return { runs: spanOf([run]), range, isMajor: false };
  }
  return undefined;
}
