import { EMPTY_BYTES, isReadError } from '@flotilla/base';
import type { LogReadFault, TimerId, Timers } from '@flotilla/ports';
import type { GroupMap } from '../group-map.ts';
import { logLimits } from '../limits.ts';
import { type LogGroup, unreadableRun } from './log-group.ts';
import { type NewRecord, RecordKind, type Run } from './records.ts';
import type { RunReader } from './run-reader.ts';
import type { Segment } from './segment.ts';

export interface ReclaimerOptions {
  /** The writer's list, which changes in place. */
  readonly segments: readonly Segment[];
  readonly groups: GroupMap<LogGroup>;
  readonly reader: RunReader;
  readonly timers: Timers;
  readonly onRetryDue: () => void;
  readonly segmentBytes: number;
  readonly liveBytes: () => number;
  readonly mayGrow: () => boolean;
}

/**
 * Frees segments, oldest first: a record may cancel older ones, so it must outlive them. Compaction usually
 * leaves nothing live in the oldest segment. Otherwise its live runs are written again, but only once the log
 * is much larger than its live data. A run that cannot be read keeps its segment, and thereby all later ones.
 */
export class Reclaimer {
  readonly #options: ReclaimerOptions;
  /** The oldest segment that is needed once all queued records are durable. */
  #oldest: number;
  /** The runs of that segment before this position are dead or queued. */
  #cursor = 0;
  #unreadable: { readonly run: Run; readonly why: string; readonly retries: number } | undefined;
  #retryTimer: TimerId | undefined;

  constructor(options: ReclaimerOptions) {
    this.#options = options;
    this.#oldest = (options.segments[0] as Segment).number;
  }

  /**
   * Adds records that move up to about `bytesMax` and `runsMax`, and the caller must queue them at once.
   * Returns the new oldest segment if they complete one.
   */
  step(records: NewRecord[], bytesMax: number, runsMax: number): number | undefined {
    const { segments, groups } = this.#options;
    const active = (segments.at(-1) as Segment).number;
    if (this.#oldest === active) return undefined;
    const at = this.#oldest - (segments[0] as Segment).number;
    const { runs } = segments[at] as Segment;
    let bytes = 0;
    let moved = 0;
    for (; this.#cursor < runs.length; this.#cursor++) {
      const run = runs[this.#cursor] as Run;
      if (!run.isLive) continue;
      if (bytes >= bytesMax || moved >= runsMax || (moved === 0 && !this.#isTooLarge(at))) return undefined;
      if (!this.#move(run, records)) return undefined;
      bytes += run.bytes;
      moved++;
    }
    for (const group of groups.values()) {
      if (group.stateSegment <= this.#oldest) records.push(group.stateRecord(active));
    }
    this.#cursor = 0;
    return ++this.#oldest;
  }

  get readFault(): LogReadFault | undefined {
    if (this.#unreadable === undefined) return undefined;
    const { run, why, retries } = this.#unreadable;
    return run.isLive && retries >= logLimits.readRetries ? { group: run.group, why } : undefined;
  }

  close(): void {
    if (this.#retryTimer !== undefined) this.#options.timers.clear(this.#retryTimer);
  }

  /**
   * Schedules another attempt to read unreadable entries. A read of a bad sector can block for long, so it is not
   * repeated with every commit.
   */
  #retryLater(run: Run, cause: unknown): void {
    const retries = this.#unreadable?.run === run ? this.#unreadable.retries + 1 : 0;
    this.#unreadable = { run, why: unreadableRun(run, cause).message, retries };
    this.#retryTimer ??= this.#options.timers.set(logLimits.readRetryMs, () => {
      this.#retryTimer = undefined;
      this.#options.onRetryDue();
    });
  }

  #isTooLarge(from: number): boolean {
    const { segments, segmentBytes, liveBytes, mayGrow } = this.#options;
    const { liveFactor, spareSegments } = mayGrow() ? logLimits.space : logLimits.lowSpace;
    let bytes = 0;
    for (let at = from; at < segments.length; at++) bytes += (segments[at] as Segment).end;
    return bytes > liveFactor * liveBytes() + spareSegments * segmentBytes;
  }

  #move(run: Run, records: NewRecord[]): boolean {
    if (this.#retryTimer !== undefined && this.#unreadable?.run === run) return false;
    let payload: Uint8Array | undefined;
    try {
      payload = this.#options.reader.payload(run);
    } catch (cause) {
      // A later step tries again, and the guard reports a missing file.
      if (isReadError(cause)) this.#retryLater(run, cause);
      return false;
    }
    // An empty run is one that an earlier version has recorded as corrupt.
    if (payload === undefined && run.bytes > 0) {
      this.#retryLater(run, 'the checksum does not match');
      return false;
    }
    this.#unreadable = undefined;
    records.push({
      kind: RecordKind.move,
      group: run.group,
      run,
      count: run.count,
      source: payload ?? EMPTY_BYTES,
    });
    return true;
  }
}
