/**
 * Decides which runs to merge. The policy is size-tiered, because writes dominate the cost: an entry is rewritten once
 * for each factor of `mergeWidth` by which its run grows. A full merge bounds the space that old entries take.
 */
import type { LsmTuning } from '../tuning.ts';
import { bytesOf, type Run, type RunSpan, tablesOf, type Version } from './version.ts';

/** An older run joins a merge if it is at most this many times larger than the largest so far. */
const SIMILAR_SIZE = 2;
/** Some seconds of work. The host takes a flush that waits far longer for a stuck disk. */
const STEPS_BEFORE_FLUSH_MAX = 16;

export function spanOf(runs: readonly Run[]): RunSpan {
  return { newest: (runs[0] as Run).id, oldest: (runs.at(-1) as Run).id };
}

/**
 * Estimates the bytes that a full merge frees: newer runs, trimmed parts of tables, and deleted records. It takes those
 * to be of average size.
 */
export function excessBytes(version: Version): number {
  const oldest = version.at(-1);
  if (oldest === undefined) return 0;
  let fileBytes = 0;
  let tombstones = 0;
  let records = 0;
  for (const table of tablesOf([version]).values()) {
    fileBytes += table.footerAt;
    tombstones += table.tombstones;
    records += table.entries - table.tombstones;
  }
  return fileBytes - bytesOf(oldest.slices) + (tombstones * fileBytes) / Math.max(1, records);
}

/**
 * While disk space is short, even a small fraction of a large state is worth a full merge. So is any
 * tombstone, because it may hide a value far above the average size.
 */
export function freesSpace(version: Version, { idleExcessMax, tableBytes }: LsmTuning): boolean {
  if ([...tablesOf([version]).values()].some(({ tombstones }) => tombstones > 0)) return true;
  return excessBytes(version) > Math.min(idleExcessMax * bytesOf(version.at(-1)?.slices ?? []), tableBytes);
}

export function needsFullMerge(version: Version, isIdle: boolean, tuning: LsmTuning): boolean {
  const bytes = bytesOf(version.at(-1)?.slices ?? []);
  const allowed = isIdle
    ? tuning.idleExcessMax * bytes
    : Math.max(tuning.excessMax * bytes, tuning.smallRunBytes);
  return excessBytes(version) > allowed;
}

/** Chooses among `runs`, the newest ones of the version that no merge is using. */
export function runsToMerge(
  runs: readonly Run[],
  version: Version,
  isIdle: boolean,
  tuning: LsmTuning,
): RunSpan | undefined {
  const { mergeWidth, smallRunBytes } = tuning;
  if (isIdle) {
    const newer = runs.filter((run) => run !== version.at(-1));
    return newer.length > 1 ? spanOf(newer) : undefined;
  }
  const sizes = runs.map(({ slices }) => Math.max(smallRunBytes, bytesOf(slices)));
  for (let first = 0; first + mergeWidth <= runs.length; first++) {
    let end = first + 1;
    while (end < runs.length && (sizes[end] as number) <= SIMILAR_SIZE * Math.max(...sizes.slice(first, end)))
      end++;
    if (end - first >= mergeWidth) return spanOf(runs.slice(first, end));
  }
  // Near the limit, the run count must fall even if no sizes are similar.
  return isCrowded(version, tuning) && runs.length > 1 ? spanOf(runs.slice(0, mergeWidth)) : undefined;
}

/** Merges may yield to other work until this many further flushes would make flushes wait for them. */
const SPARE_RUNS = 2;

export function mayDelayMerges(version: Version, { runsSlowdown }: LsmTuning): boolean {
  return version.length + SPARE_RUNS < runsSlowdown;
}

export function isCrowded(version: Version, { runsMax, mergeWidth }: LsmTuning): boolean {
  return version.length > runsMax - mergeWidth;
}

/** The merge steps that must precede a flush of this size, as long as there are any to do. */
export function stepsBeforeFlush(runCount: number, flushBytes: number, tuning: LsmTuning): number {
  if (runCount >= tuning.runsMax) return Number.POSITIVE_INFINITY;
  const steps = (flushBytes / tuning.tableBytes) * 2 ** (runCount - tuning.runsSlowdown);
  return runCount < tuning.runsSlowdown
    ? Math.floor(steps)
    : Math.min(Math.ceil(steps), STEPS_BEFORE_FLUSH_MAX);
}
