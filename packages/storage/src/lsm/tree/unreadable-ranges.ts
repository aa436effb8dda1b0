import { backoffMs, compareBytes, equalBytes, keyAfter, prefixEnd } from '@flotilla/base';
import type { LogSink, LostRange, TimerId, Timers } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';
import type { ReadFailure } from '../jobs/jobs.ts';
import { ALL_KEYS, higherKey, overlaps } from '../keys.ts';
import type { LsmTuning } from '../tuning.ts';
import { RECORDED_LOSS } from './run-cursor.ts';
import { ALL_RUNS, type Edit, overlapping, type Slice, type Version } from './version.ts';

/** A range is lost after this many successive failures during which other reads succeeded. */
const FAILURES_UNTIL_LOST = 4;
/** In units of `retryMs`. Until a range is lost, its failures must be frequent enough to stay in the status. */
const BACKOFF_MAX = { suspected: 4, lost: 32 };

interface Suspect {
  failure: ReadFailure;
  attempts: number;
  isolatedFailures: number;
  /** Undefined once the next check is due. */
  timer: TimerId | undefined;
}

/** Another read of what a merge could not read. */
export interface Check {
  readonly slices: readonly Slice[];
  readonly range: KeyRange;
  ended(failure: ReadFailure | undefined): void;
}

/** What merges may use of a version. */
export interface MergeScope {
  readonly version: Version;
  /** The key ranges that merges must leave as they are, in order. */
  readonly excluded: readonly KeyRange[];
  /** The version without those. It serves only to choose merges. */
  readonly mergeable: Version;
}

interface Options {
  readonly catalog: { readonly version: Version };
  readonly timers: Timers;
  readonly log: LogSink;
  readonly tuning: LsmTuning;
}

/**
 * The ranges that a merge could not read, and those that the catalog records as corrupt. Merges skip all keys of their owners,
 * whose tables therefore stay on disk. That ends when a check succeeds, or when the range is released.
 */
export class UnreadableRanges {
  readonly #options: Options;
  readonly #onCheckDue: () => void;
  /** At most one for each owner, because no merge reads its keys afterwards. */
  readonly #suspects = new Set<Suspect>();
  #recorded: readonly Slice[] = [];
  #scope: MergeScope | undefined;

  constructor(options: Options, onCheckDue: () => void) {
    this.#options = options;
    this.#onCheckDue = onCheckDue;
  }

  get scope(): MergeScope {
    return this.#refresh();
  }

  get lost(): LostRange[] {
    this.#refresh();
    return [
      ...this.#recorded.map(({ from, to }) => ({ from, to, why: RECORDED_LOSS })),
      ...[...this.#suspects]
        .filter(({ isolatedFailures }) => isolatedFailures >= FAILURES_UNTIL_LOST)
        .map(({ failure }) => ({ ...failure.range, why: failure.message })),
    ];
  }

  add(failure: ReadFailure): void {
    const suspect: Suspect = { failure, attempts: 0, isolatedFailures: 0, timer: undefined };
    this.#suspects.add(suspect);
    this.#scope = undefined;
    this.#failed(suspect, failure);
  }

  dueCheck(): Check | undefined {
    this.#refresh();
    const suspect = [...this.#suspects].find(({ timer }) => timer === undefined);
    if (suspect === undefined) return undefined;
    const ended: Check['ended'] = (failure) => {
      if (failure !== undefined) {
        this.#failed(suspect, failure);
        return;
      }
      this.#options.log.log('info', 'state-table-readable', { table: suspect.failure.table });
      this.#remove(suspect);
    };
    return { slices: this.#slicesOf(suspect), range: suspect.failure.range, ended };
  }

  /**
   * Returns the edit that drops an unreadable key which has been written again. A key that is shorter than an
   * owner's prefix, such as that of the cluster config, is never released. It has a slice to itself, so its older
   * entries can be dropped unread once a newer one hides them.
   */
  supersededKey(): Edit | undefined {
    const { version, excluded } = this.scope;
    for (const range of excluded) {
      if (!equalBytes(range.to, keyAfter(range.from))) continue;
      const [newest, older] = version.flatMap(({ slices }) => overlapping(slices, range));
      if (newest?.table === undefined || older === undefined || !sameRange(newest, range)) continue;
      if (![...this.#suspects].some((suspect) => this.#slicesOf(suspect).includes(newest)))
        return { runs: ALL_RUNS, range, slices: [newest] };
    }
    return undefined;
  }

  close(): void {
    for (const suspect of this.#suspects) this.#remove(suspect);
  }

  #failed(suspect: Suspect, failure: ReadFailure): void {
    const { timers, tuning, log } = this.#options;
    if (!failure.isIsolated || !sameRange(failure.range, suspect.failure.range)) suspect.isolatedFailures = 0;
    if (failure.isIsolated) suspect.isolatedFailures++;
    suspect.failure = failure;
    if (suspect.isolatedFailures < FAILURES_UNTIL_LOST)
      log.log('warn', 'state-job-failed', { job: 'merge', why: failure.message });
    if (suspect.isolatedFailures === FAILURES_UNTIL_LOST)
      log.log('error', 'state-table-corrupt', { why: failure.message });
    const backoffMax = BACKOFF_MAX[suspect.isolatedFailures < FAILURES_UNTIL_LOST ? 'suspected' : 'lost'];
    suspect.timer = timers.set(backoffMs(suspect.attempts++, 1, backoffMax) * tuning.retryMs, () => {
      suspect.timer = undefined;
      this.#onCheckDue();
    });
  }

  #remove(suspect: Suspect): void {
    if (suspect.timer !== undefined) this.#options.timers.clear(suspect.timer);
    this.#suspects.delete(suspect);
    this.#scope = undefined;
  }

  #slicesOf({ failure }: Suspect): Slice[] {
    return this.#options.catalog.version
      .flatMap(({ slices }) => overlapping(slices, failure.range))
      .filter(({ table }) => table?.number === failure.table)
      .sort(byStart);
  }

  #refresh(): MergeScope {
    const { version } = this.#options.catalog;
    if (this.#scope?.version === version) return this.#scope;
    for (const suspect of this.#suspects) if (this.#slicesOf(suspect).length === 0) this.#remove(suspect);
    this.#recorded = version.flatMap(({ slices }) => slices.filter(({ table }) => table === undefined));
    const excluded = [...this.#recorded, ...[...this.#suspects].map(({ failure }) => failure.range)]
      .map((range) => ownerRange(range, this.#options.tuning.ownerPrefixBytes))
      .sort(byStart);
    this.#scope = {
      version,
      excluded,
      mergeable: excluded.length === 0 ? version : without(version, excluded),
    };
    return this.#scope;
  }
}

function ownerRange({ from, to }: KeyRange, prefixBytes: number): KeyRange {
  if (from.length < prefixBytes) return { from, to };
  const prefix = from.subarray(0, prefixBytes);
  return { from: prefix, to: higherKey(to, prefixEnd(prefix) ?? ALL_KEYS.to) };
}

function without(version: Version, excluded: readonly KeyRange[]): Version {
  const isKept = (slice: Slice): boolean => !excluded.some((range) => overlaps(range, slice));
  return version
    .map(({ id, slices }) => ({ id, slices: slices.filter(isKept) }))
    .filter(({ slices }) => slices.length > 0);
}

function sameRange(left: KeyRange, right: KeyRange): boolean {
  return equalBytes(left.from, right.from) && equalBytes(left.to, right.to);
}

function byStart(left: KeyRange, right: KeyRange): number {
  return compareBytes(left.from, right.from);
}
