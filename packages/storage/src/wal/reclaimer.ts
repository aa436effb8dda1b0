import { EMPTY_BYTES, isReadError } from '@flotilla/base';
import type { LogReadFault, TimerId, Timers } from '@flotilla/ports';
import type { GroupMap } from '../group-map.ts';
import { logLimits } from '../limits.ts';
import type { BatchReader } from './batch-reader.ts';
import { type LogGroup, unreadableBatch } from './log-group.ts';
import { type EntryBatch, type NewRecord, RecordKind } from './records.ts';
import type { Segment } from './segment.ts';

export interface ReclaimerOptions {
  /** The writer's list, which changes in place. */
  readonly segments: readonly Segment[];
  readonly groups: GroupMap<LogGroup>;
  readonly reader: BatchReader;
  readonly timers: Timers;
  readonly onRetryDue: () => void;
  readonly segmentBytes: number;
  readonly liveBytes: () => number;
  readonly mayGrow: () => boolean;
}

/**
 * Frees segments, oldest first: a record may cancel older ones, so it must outlive them. Compaction usually
 * leaves nothing live in the oldest segment. Otherwise its live batches are written again, but only once the log
 * is much larger than its live data. A batch that cannot be read keeps its segment, and thereby all later ones.
 */
export class Reclaimer {
  readonly #options: ReclaimerOptions;
  /** The oldest segment that is needed once all queued records are durable. */
  #oldest: number;
  /** The batches of that segment before this position are dead or queued. */
  #cursor = 0;
  #unreadable: { readonly batch: EntryBatch; readonly why: string; readonly retries: number } | undefined;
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
    const { batches } = segments[at] as Segment;
    let bytes = 0;
    let moved = 0;
    for (; this.#cursor < batches.length; this.#cursor++) {
      const batch = batches[this.#cursor] as EntryBatch;
      if (!batch.isLive) continue;
      if (bytes >= bytesMax || moved >= runsMax || (moved === 0 && !this.#isTooLarge(at))) return undefined;
      if (!this.#move(batch, records)) return undefined;
      bytes += batch.bytes;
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
    const { batch, why, retries } = this.#unreadable;
    return batch.isLive && retries >= logLimits.readRetries ? { group: batch.group, why } : undefined;
  }

  close(): void {
    if (this.#retryTimer !== undefined) this.#options.timers.clear(this.#retryTimer);
  }

  /**
   * Schedules another attempt to read unreadable entries. A read of a bad sector can block for long, so it is not
   * repeated with every commit.
   */
  #retryLater(batch: EntryBatch, cause: unknown): void {
    const retries = this.#unreadable?.batch === batch ? this.#unreadable.retries + 1 : 0;
    this.#unreadable = { batch, why: unreadableBatch(batch, cause).message, retries };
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

  #move(batch: EntryBatch, records: NewRecord[]): boolean {
    if (this.#retryTimer !== undefined && this.#unreadable?.batch === batch) return false;
    let payload: Uint8Array | undefined;
    try {
      payload = this.#options.reader.payload(batch);
    } catch (cause) {
      // A later step tries again, and the guard reports a missing file.
      if (isReadError(cause)) this.#retryLater(batch, cause);
      return false;
    }
    // An empty batch is one that an earlier version has recorded as corrupt.
    if (payload === undefined && batch.bytes > 0) {
      this.#retryLater(batch, 'the checksum does not match');
      return false;
    }
    this.#unreadable = undefined;
    records.push({
      kind: RecordKind.move,
      group: batch.group,
      batch,
      count: batch.count,
      source: payload ?? EMPTY_BYTES,
    });
    return true;
  }
}
