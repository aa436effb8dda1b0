/**
 * Decides which runs to merge. The policy is size-tiered, because writes dominate the cost: an entry is rewritten once
 * for each factor of `mergeWidth` by which its run grows. `space-policy.ts` bounds the space that old entries take.
 */
import type { LsmTuning } from '../tuning.ts';
import { bytesOf, type RunSpan, type SortedRun, type Version } from './version.ts';

/** An older run joins a merge if it is at most this many times larger than the largest so far. */
const SIMILAR_SIZE = 2;
/** The most by which a run may exceed all others in a merge together, as a factor, unless it is of similar size. */
const SIZE_RATIO_MAX = 3;
/** Some seconds of work. The host takes a flush that waits far longer for a stuck disk. */
const STEPS_BEFORE_FLUSH_MAX = 16;

export function spanOf(runs: readonly Pick<SortedRun, 'id'>[]): RunSpan {
  return { newest: (runs[0] as SortedRun).id, oldest: (runs.at(-1) as SortedRun).id };
}

/** As many of the first runs as possible, of which the largest is at most `ratioMax` times as large as the others together. */
export function runsWorthMerging(runs: readonly SortedRun[], ratioMax: number): RunSpan | undefined {
  let [total, largest, count] = [0, 0, 0];
  for (const [at, { slices }] of runs.entries()) {
    const bytes = bytesOf(slices);
    total += bytes;
    largest = Math.max(largest, bytes);
    if (largest <= ratioMax * (total - largest)) count = at + 1;
  }
  return count > 1 ? spanOf(runs.slice(0, count)) : undefined;
}

/** Chooses among `runs`, the newest ones of the version that no merge is using. */
export function runsToMerge(
  runs: readonly SortedRun[],
  version: Version,
  isIdle: boolean,
  tuning: LsmTuning,
): RunSpan | undefined {
  const { mergeWidth, smallRunBytes } = tuning;
  const worthwhile =
    isIdle || version.length >= tuning.runsSlowdown ? runsWorthMerging(runs, SIZE_RATIO_MAX) : undefined;
  if (isIdle && worthwhile !== undefined) return worthwhile;
  const sizes = runs.map(({ slices }) => Math.max(smallRunBytes, bytesOf(slices)));
  for (let first = 0; first + mergeWidth <= runs.length; first++) {
    let end = first + 1;
    while (end < runs.length && (sizes[end] as number) <= SIMILAR_SIZE * Math.max(...sizes.slice(first, end)))
      end++;
    if (end - first >= mergeWidth) return spanOf(runs.slice(first, end));
  }
  // Near the limit, the run count must fall even if no sizes are similar.
  return isCrowded(version, tuning) && runs.length > 1 ? spanOf(runs.slice(0, mergeWidth)) : worthwhile;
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
