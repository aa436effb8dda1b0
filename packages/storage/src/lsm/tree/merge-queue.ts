import type { KeyRange } from '../../key-range.ts';
import { ALL_KEYS, BOUND_BYTES_MAX, intersection, isEmptyRange } from '../keys.ts';
import type { TableFormat } from '../table/format.ts';
import type { LsmTuning } from '../tuning.ts';
import { isCrowded, runsToMerge, spanOf } from './merge-policy.ts';
import { type MergeStep, nextStep } from './merge-step.ts';
import { mostProfitable, uncountedDeletes } from './space-policy.ts';
import type { MergeScope } from './unreadable-ranges.ts';
import { bytesOf, overlapping, type RunSpan, runsIn, type SortedRun, type Version } from './version.ts';

const RANGE_MERGES_MAX = 8;

/** Exists only in memory. After a restart, the policy finds what is left of it. */
interface Merge {
  readonly runs: RunSpan;
  /**
   * A `tier` merge covers all keys of some runs, and a `full` one most of the data. No further tier merge uses their runs. A
   * `space` merge frees a smaller part, and a `range` merge removes what scans skip.
   */
  readonly kind: 'tier' | 'full' | 'space' | 'range';
  remaining: KeyRange;
  hasAdvanced?: boolean;
  readonly formatMin?: number;
  readonly done?: () => void;
}

export interface FullMerge {
  remainingBytes(version: Version): number;
  /** Cancels the merge. The steps so far remain in effect. */
  cancel(): void;
}

export interface PlannedStep extends MergeStep {
  readonly runs: RunSpan;
  readonly inputs: readonly SortedRun[];
  readonly dropsTombstones: boolean;
  /** Records that the keys below `end` are merged. */
  advance(end: Uint8Array): void;
}

/** The merges in progress. They take turns, so that a long one does not hold up the merging of new runs. */
export class MergeQueue {
  readonly #tuning: LsmTuning;
  readonly #isSpaceShort: () => boolean;
  readonly #format: () => TableFormat;
  #merges: Merge[] = [];

  constructor(tuning: LsmTuning, isSpaceShort: () => boolean, format: () => TableFormat) {
    this.#format = format;
    this.#isSpaceShort = isSpaceShort;
    this.#tuning = tuning;
  }

  /** Merges all runs of the version, and then calls `done`. */
  addFull(version: Version, done: () => void): FullMerge {
    this.dropAutomatic();
    const runs = version.length === 0 ? { newest: 0, oldest: 0 } : spanOf(version);
    const merge: Merge = { runs, kind: 'full', remaining: ALL_KEYS, formatMin: this.#format(), done };
    this.#merges.push(merge);
    return {
      remainingBytes: (current) => remainingBytes(merge, current),
      cancel: () => {
        this.#merges = this.#merges.filter((other) => other !== merge);
      },
    };
  }

  /**
   * Drops the merges that no caller waits for. The policy then chooses again, and includes the runs that were
   * flushed since.
   */
  dropAutomatic(): void {
    this.#merges = this.#merges.filter((merge) => merge.done !== undefined);
  }

  debtBytes(version: Version): number {
    return this.#merges.reduce((sum, merge) => sum + remainingBytes(merge, version), 0);
  }

  addRuns(runs: RunSpan): void {
    if (runs.oldest > this.#newestBusyRun) this.#merges.push({ runs, kind: 'tier', remaining: ALL_KEYS });
  }

  addRange(runs: RunSpan, { from, to }: KeyRange): void {
    const remaining = { from: from.subarray(0, BOUND_BYTES_MAX), to: to.subarray(0, BOUND_BYTES_MAX) };
    const others = this.#merges.filter(({ kind }) => kind === 'range');
    const isNew = others.every((other) => isEmptyRange(intersection(other.remaining, remaining)));
    if (isNew && others.length < RANGE_MERGES_MAX) this.#merges.push({ runs, kind: 'range', remaining });
  }

  /** Returns the next merge step, or undefined if there is nothing to merge. */
  next(scope: MergeScope, isIdle: boolean): PlannedStep | undefined {
    this.#addDue(scope, isIdle);
    for (let merge = this.#merges.shift(); merge !== undefined; merge = this.#merges.shift()) {
      const step = this.#stepOf(merge, scope);
      if (step !== undefined) {
        this.#merges.push(merge);
        return step;
      }
      merge.done?.();
      // A merge without any step must not be added again and again.
      if (merge.hasAdvanced === true) this.#addDue(scope, isIdle);
    }
    return undefined;
  }

  #stepOf(merge: Merge, { version, excluded }: MergeScope): PlannedStep | undefined {
    const inputs = runsIn(version, merge.runs);
    const dropsTombstones = inputs.at(-1) === version.at(-1);
    const step = nextStep(inputs, merge.remaining, {
      dropsTombstones,
      tableBytes: this.#tuning.tableBytes,
      formatMin: merge.formatMin ?? 0,
      excluded,
    });
    const advance = (end: Uint8Array): void => {
      merge.hasAdvanced = true;
      merge.remaining = { from: end, to: merge.remaining.to };
    };
    return step && { ...step, runs: merge.runs, inputs, dropsTombstones, advance };
  }

  get #newestBusyRun(): number {
    return Math.max(
      0,
      ...this.#merges.map(({ kind, runs }) => (kind === 'tier' || kind === 'full' ? runs.newest : 0)),
    );
  }

  #addDue(scope: MergeScope, isIdle: boolean): void {
    const version = scope.mergeable;
    // A full merge keeps its runs until it ends, so it must leave room for the flushes of that time.
    const isFreeing = this.#merges.some(({ kind }) => kind === 'full' || kind === 'space');
    if (!isFreeing && !isCrowded(version, this.#tuning)) this.#addSpaceMerge(scope, isIdle);
    const busy = this.#newestBusyRun;
    const free = version.filter(({ id }) => id > busy);
    const runs = runsToMerge(free, version, isIdle, this.#tuning);
    if (runs !== undefined) this.#merges.push({ runs, kind: 'tier', remaining: ALL_KEYS });
  }

  #addSpaceMerge(scope: MergeScope, isIdle: boolean): void {
    const need = this.#isSpaceShort() ? 'short' : isIdle ? 'idle' : 'busy';
    // A merge in progress trims its inputs, and frees them by itself.
    const unused = scope.mergeable.filter((run) =>
      this.#merges.every(({ runs }) => runsIn([run], runs).length === 0),
    );
    const due = uncountedDeletes(scope, this.#format()) ?? mostProfitable(scope, unused, need, this.#tuning);
    if (due === undefined) return;
    if (due.isMajor) this.dropAutomatic();
    this.#merges.push({ runs: due.runs, kind: due.isMajor ? 'full' : 'space', remaining: due.range });
  }
}

function remainingBytes({ runs, remaining }: Merge, version: Version): number {
  if (isEmptyRange(remaining)) return 0;
  return runsIn(version, runs).reduce((sum, { slices }) => sum + bytesOf(overlapping(slices, remaining)), 0);
}
