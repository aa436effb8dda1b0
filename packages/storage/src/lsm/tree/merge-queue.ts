import type { KeyRange } from '../../key-range.ts';
import { ALL_KEYS, BOUND_BYTES_MAX, intersection, isEmptyRange } from '../keys.ts';
import type { LsmTuning } from '../tuning.ts';
import { freesSpace, isCrowded, needsFullMerge, runsToMerge, spanOf } from './merge-policy.ts';
import { type MergeStep, nextStep } from './merge-step.ts';
import type { MergeScope } from './unreadable-ranges.ts';
import { bytesOf, overlapping, type Run, type RunSpan, runsIn, type Version } from './version.ts';

/** Scans ask again for a range that did not fit. */
const RANGE_MERGES_MAX = 8;

/** Exists only in memory. After a restart, the policy finds what is left of it. */
interface Merge {
  readonly runs: RunSpan;
  /** `tier` and `full` merges cover all keys, and a `range` merge is for the sake of scans. */
  readonly kind: 'tier' | 'full' | 'range';
  remaining: KeyRange;
  readonly done?: () => void;
}

export interface FullMerge {
  remainingBytes(version: Version): number;
  /** The steps so far remain in effect. */
  cancel(): void;
}

export interface PlannedStep extends MergeStep {
  readonly runs: RunSpan;
  readonly inputs: readonly Run[];
  readonly dropsTombstones: boolean;
  /** To be called once the keys below `end` are merged. */
  advance(end: Uint8Array): void;
}

/** The merges in progress. They take turns, so that a long one does not hold up the merging of new runs. */
export class MergeQueue {
  readonly #tuning: LsmTuning;
  readonly #isSpaceShort: () => boolean;
  #merges: Merge[] = [];

  constructor(tuning: LsmTuning, isSpaceShort: () => boolean) {
    this.#isSpaceShort = isSpaceShort;
    this.#tuning = tuning;
  }

  /** Merges all runs of the version, and then calls `done`. */
  addFull(version: Version, done: () => void): FullMerge {
    this.dropAutomatic();
    const runs = version.length === 0 ? { newest: 0, oldest: 0 } : spanOf(version);
    const merge: Merge = { runs, kind: 'full', remaining: ALL_KEYS, done };
    this.#merges.push(merge);
    return {
      remainingBytes: (current) => remainingBytes(merge, current),
      cancel: () => {
        this.#merges = this.#merges.filter((other) => other !== merge);
      },
    };
  }

  /** The policy then chooses again, and includes the runs that were flushed since. */
  dropAutomatic(): void {
    this.#merges = this.#merges.filter((merge) => merge.done !== undefined);
  }

  debtBytes(version: Version): number {
    return this.#merges.reduce((sum, merge) => sum + remainingBytes(merge, version), 0);
  }

  addRange(version: Version, { from, to }: KeyRange): void {
    const remaining = { from: from.subarray(0, BOUND_BYTES_MAX), to: to.subarray(0, BOUND_BYTES_MAX) };
    const others = this.#merges.filter(({ kind }) => kind === 'range');
    const isNew = others.every((other) => isEmptyRange(intersection(other.remaining, remaining)));
    if (isNew && others.length < RANGE_MERGES_MAX)
      this.#merges.push({ runs: spanOf(version), kind: 'range', remaining });
  }

  /** Undefined if there is nothing to merge. */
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
      if (merge.remaining !== ALL_KEYS) this.#addDue(scope, isIdle);
    }
    return undefined;
  }

  #stepOf(merge: Merge, { version, excluded }: MergeScope): PlannedStep | undefined {
    const inputs = runsIn(version, merge.runs);
    const dropsTombstones = inputs.at(-1) === version.at(-1);
    const step = nextStep(inputs, merge.remaining, {
      dropsTombstones,
      tableBytes: this.#tuning.tableBytes,
      excluded,
    });
    const advance = (end: Uint8Array): void => {
      merge.remaining = { from: end, to: merge.remaining.to };
    };
    return step && { ...step, runs: merge.runs, inputs, dropsTombstones, advance };
  }

  #addDue({ version: whole, mergeable: version }: MergeScope, isIdle: boolean): void {
    const isDue = (): boolean =>
      needsFullMerge(version, isIdle, this.#tuning) ||
      (this.#isSpaceShort() && freesSpace(version, this.#tuning));
    // A full merge keeps its runs until it ends, so it must leave room for the flushes of that time.
    const mayStart = !isCrowded(version, this.#tuning) && !this.#merges.some(({ kind }) => kind === 'full');
    if (mayStart && isDue()) {
      this.#merges = [{ runs: spanOf(whole), kind: 'full', remaining: ALL_KEYS }];
      return;
    }
    const busy = Math.max(0, ...this.#merges.map(({ kind, runs }) => (kind === 'range' ? 0 : runs.newest)));
    const free = version.filter(({ id }) => id > busy);
    const runs = runsToMerge(free, version, isIdle, this.#tuning);
    if (runs !== undefined) this.#merges.push({ runs, kind: 'tier', remaining: ALL_KEYS });
  }
}

function remainingBytes({ runs, remaining }: Merge, version: Version): number {
  if (isEmptyRange(remaining)) return 0;
  return runsIn(version, runs).reduce((sum, { slices }) => sum + bytesOf(overlapping(slices, remaining)), 0);
}
