import { closeSync, fdatasync, fdatasyncSync, openSync, write, writeSync } from 'node:fs';
import process from 'node:process';
import { assert, must } from '@flotilla/base';
import type { TimerId, Timers } from '@flotilla/ports';
import type { SpaceRetry } from '../datadir/disk-reserve.ts';
import { isResourceShortage } from '../datadir/errors.ts';
import { logLimits } from '../limits.ts';
import { BLOCK_BYTES, FrameEncoder, type FramePosition, type Placement } from './frame.ts';
import { type OpenSegment, openSegment } from './open-segment.ts';
import type { NewRecord } from './records.ts';
import type { RecoveredLog } from './recovery.ts';
import { type Segment, segmentPath } from './segment.ts';
import { SegmentFiles, type SegmentFilesOptions } from './segment-files.ts';
import { SegmentGuard } from './segment-guard.ts';

/** Records that must become durable atomically. */
export interface LogWork {
  readonly records: readonly NewRecord[];
  readonly bytes: number;
  /** False for work that only moves data, which does not count as a commit. */
  readonly isCommit: boolean;
  /** With these records, the segments before this one are no longer needed. */
  readonly oldestSegment?: number | undefined;
  readonly done: (failure: Error | undefined) => void;
}

export interface LogWriterOptions extends SegmentFilesOptions {
  readonly timers: Timers;
  /** Retries writes that lack space. Without it, a commit fails on a full disk. */
  readonly space?: SpaceRetry | undefined;
  /** Called before the file of a segment is recycled or deleted. */
  readonly onRelease?: (segment: number) => void;
}

const RETRY_MS = 100;

/** Elsewhere `O_DSYNC` may leave the data in the drive's cache. */
const IS_WRITE_DURABLE = process.platform === 'linux';

/**
 * Appends frames with one synchronous write each, one at a time, and writes nothing after a failure. A frame
 * therefore proves that all earlier ones were durable. When the log goes idle or closes, an empty frame gives
 * that proof for the last one.
 *
 * A full disk is not a failure. The same frame is written again in full, to blocks that hold nothing else.
 */
export class LogWriter {
  /** From the oldest that is needed to the active one. */
  readonly segments: Segment[];
  readonly #path: string;
  readonly #options: LogWriterOptions;
  readonly #encoder: FrameEncoder;
  readonly #files: SegmentFiles;
  readonly #guard: SegmentGuard;
  #file: OpenSegment;
  /** As of the last durable frame. */
  #position: FramePosition;
  /** Opened in advance, so that switching to it cannot fail for lack of descriptors. */
  #next: OpenSegment | undefined;
  #preparing: Promise<Error | undefined> | undefined;
  #queue: LogWork[] = [];
  #isRunning = false;
  /** The last frame has records, and no frame proves that it is complete. */
  #isUnconfirmed: boolean;
  #confirmTimer: TimerId | undefined;
  #failure: Error | undefined;
  #drained: (() => void) | undefined;

  constructor(path: string, log: RecoveredLog, options: LogWriterOptions) {
    this.#path = path;
    this.#options = options;
    this.#encoder = new FrameEncoder(options.hasher);
    this.#files = new SegmentFiles(path, options);
    this.#guard = new SegmentGuard(path);
    this.segments = [...log.segments];
    const last = must(log.last, 'a last frame');
    this.#position = { ...last, hasNext: last.hasNext && log.next !== undefined };
    this.#isUnconfirmed = last.directoryBytes > 0;
    // What a killed process left in the page cache must be durable before anything builds on it.
    for (const { segment, offset } of log.tornBlocks) withFile(segmentPath(path, segment), erasing(offset));
    for (const { number, end } of [this.active, ...(log.next === undefined ? [] : [log.next])]) {
      // A write makes an unused block readable again. It would prevent a start once the log ended just before it.
      for (const { segment, offset } of log.unreadableBlocks) {
        if (segment === number && offset >= end) withFile(segmentPath(path, number), erasing(offset));
      }
      withFile(segmentPath(path, number), fdatasyncSync);
    }
    withFile(path, fdatasyncSync, 'r');
    const isLastUnreadable = log.unreadableBlocks.some(
      ({ segment, offset }) => segment === this.active.number && offset === last.offset,
    );
    const watched = isLastUnreadable ? 0 : last.offset;
    this.#file = openSegment(path, this.active, watched);
    this.#next = log.next && openSegment(path, log.next, 0);
    this.#guard.watch(this.#file, this.#file.head, watched);
    for (const number of log.released) this.#files.release(number);
    this.#confirmLater();
  }

  get active(): Segment {
    return this.segments[this.segments.length - 1] as Segment;
  }

  /** Durable frames with commits since the data directory was created. */
  get commits(): number {
    return this.#position.commits;
  }

  get isWritable(): boolean {
    return this.#failure === undefined && this.#drained === undefined;
  }

  /** Set if another process changed the files. */
  fileFault(): Error | undefined {
    return this.#guard.check([
      ...this.segments.slice(0, -1),
      ...(this.#next === undefined ? [] : [this.#next.segment]),
    ]);
  }

  /** Why the latest check of the files was incomplete. */
  get checkError(): Error | undefined {
    return this.#guard.checkError;
  }

  submit(work: LogWork): void {
    assert(this.#drained === undefined, 'cannot commit to a closed store');
    const failure = this.#failure;
    if (failure !== undefined) {
      this.#options.timers.soon(() => work.done(failure));
      return;
    }
    this.#queue.push(work);
    this.#pump();
  }

  /** Writes what is queued, and closes the files. */
  async close(): Promise<void> {
    assert(this.#drained === undefined, 'the store is already closed');
    await this.#drain();
    if (this.#failure === undefined && this.#next === undefined && this.#isOverfull()) await this.#prepare();
    await this.#drain();
    if (this.#confirmTimer !== undefined) this.#options.timers.clear(this.#confirmTimer);
    await this.#preparing;
    await this.#files.close();
    this.#guard.close();
    closeSync(this.#file.fd);
    if (this.#next !== undefined) closeSync(this.#next.fd);
  }

  #drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#drained = resolve;
      this.#pump();
    });
  }

  #isOverfull(): boolean {
    return this.active.end > this.active.capacity;
  }

  /**
   * Whether an empty frame must follow the last one. A truncation beyond the capacity cannot be detected in the last
   * segment, so the log does not rest there.
   */
  #needsEmptyFrame(): boolean {
    return this.#isUnconfirmed || (this.#next !== undefined && this.#isOverfull());
  }

  #pump(): void {
    if (this.#isRunning) return;
    const isClosing = this.#drained !== undefined;
    if (this.#failure === undefined && (this.#queue.length > 0 || (isClosing && this.#needsEmptyFrame())))
      this.#batch();
    else this.#drained?.();
  }

  /** Writes one frame, which is empty if nothing is queued. */
  #batch(): void {
    this.#isRunning = true;
    const { end, capacity } = this.active;
    if (this.#next === undefined && end > capacity + this.#options.segmentBytes) {
      // Recovery reads a segment at once, so it must not grow without limit.
      void this.#prepare().then((problem) => {
        if (problem === undefined) this.#batch();
        // Not a store timer, because those have stopped during a shutdown.
        else if (isResourceShortage(problem.cause) && this.isWritable)
          setTimeout(() => this.#batch(), RETRY_MS);
        else if (!this.#retries(problem.cause, BLOCK_BYTES, () => this.#batch())) this.#fail([], problem);
      });
      return;
    }
    const works = this.#take();
    const records =
      works.length === 1 ? (works[0] as LogWork).records : works.flatMap((work) => work.records);
    const { frame, placed } = this.#encoder.encode(records);
    if (this.#position.hasNext && end + frame.length > capacity) this.#switchSegment();
    const before = this.#position;
    const position = {
      sequence: before.sequence + 1,
      commits: before.commits + (works.some((work) => work.isCommit) ? 1 : 0),
      oldestSegment: works.reduce((oldest, work) => work.oldestSegment ?? oldest, before.oldestSegment),
      hasNext: this.#next !== undefined,
    };
    const { salt, end: offset } = this.active;
    this.#encoder.seal(frame, salt, offset, position);
    this.#write(works, frame, offset, () => {
      this.#isUnconfirmed = records.length > 0;
      this.#durable(works, position, frame.length, placed);
    });
  }

  #write(works: readonly LogWork[], frame: Uint8Array, offset: number, written: () => void): void {
    writeDurably(this.#file.fd, frame, offset, (cause) => {
      const fault = this.#guard.checkWritten(frame, offset);
      if (fault !== undefined) this.#fail(works, fault);
      else if (cause === null) {
        this.#guard.watch(this.#file, frame, offset);
        this.#options.space?.resumed(this);
        written();
      } else {
        this.#eraseFailed(offset, frame.length);
        if (!this.#retries(cause, frame.length, () => this.#write(works, frame, offset, written)))
          this.#fail(works, this.#commitError(cause));
      }
    });
  }

  #retries(cause: unknown, bytes: number, again: () => void): boolean {
    return this.#options.space?.retry(this, cause, bytes, again) ?? false;
  }

  /** As many whole works as fit one frame, and at least one if there is any. */
  #take(): readonly LogWork[] {
    let count = 0;
    let bytes = 0;
    let records = 0;
    for (const work of this.#queue) {
      bytes += work.bytes;
      records += work.records.length;
      if (count > 0 && (bytes > logLimits.frameBytesMax || records > logLimits.frameRecordsMax)) break;
      count++;
    }
    return this.#queue.splice(0, count);
  }

  #switchSegment(): void {
    const next = must(this.#next, 'a next segment');
    closeSync(this.#file.fd);
    this.#file = next;
    this.#guard.watch(next, next.head, 0);
    this.segments.push(next.segment);
    this.#next = undefined;
  }

  #durable(works: readonly LogWork[], position: FramePosition, bytes: number, placed: Placement[]): void {
    const { active } = this;
    for (const { record, at } of placed) {
      record.batch.segment = active.number;
      record.batch.offset = active.end + at;
      active.batches.push(record.batch);
    }
    active.end += bytes;
    this.#position = position;
    while ((this.segments[0] as Segment).number < position.oldestSegment) {
      const { number } = this.segments.shift() as Segment;
      this.#options.onRelease?.(number);
      this.#files.release(number);
    }
    // Only a segment with a durable frame gets a successor. Recovery relies on that.
    if (this.#next === undefined && this.#drained === undefined) void this.#prepare();
    this.#confirmLater();
    // Run the callbacks first, so that their commits share the next frame.
    for (const work of works) work.done(undefined);
    this.#isRunning = false;
    this.#pump();
  }

  /** Resolves to the failure, if there is one. The next frame then starts another attempt. */
  #prepare(): Promise<Error | undefined> {
    const { active } = this;
    const isUrgent = (): boolean => active.end >= active.capacity || !this.isWritable;
    this.#preparing ??= this.#files
      .prepare(active.number + 1, isUrgent)
      .then((segment) => {
        this.#next = openSegment(this.#path, segment, 0);
        this.#confirmLater();
        return undefined;
      })
      .catch((cause: unknown) => this.#commitError(cause))
      .finally(() => {
        this.#preparing = undefined;
      });
    return this.#preparing;
  }

  #confirmLater(): void {
    if (!this.#needsEmptyFrame() || this.#confirmTimer !== undefined || !this.isWritable) return;
    const { sequence } = this.#position;
    this.#confirmTimer = this.#options.timers.set(logLimits.confirmMs, () => {
      this.#confirmTimer = undefined;
      if (this.#position.sequence !== sequence) this.#confirmLater();
      else if (!this.#isRunning && this.isWritable) this.#batch();
    });
  }

  /**
   * Erases a frame whose write has failed. After a failed sync, the page cache can hold a frame that the disk lacks
   * (rule L5). A restarted store would accept it and append to it.
   */
  #eraseFailed(offset: number, bytes: number): void {
    try {
      withFile(segmentPath(this.#path, this.active.number), (fd) => {
        for (const at of [offset, offset + bytes - BLOCK_BYTES]) erasing(at)(fd);
      });
    } catch {
      // The failure of the commit is reported instead.
    }
  }

  #commitError(cause: unknown): Error {
    return new Error(`commit ${this.commits + 1} to ${this.#path} failed: ${String(cause)}`, { cause });
  }

  #fail(works: readonly LogWork[], failure: Error): void {
    this.#failure = failure;
    const lost = [...works, ...this.#queue];
    this.#queue = [];
    for (const work of lost) work.done(failure);
    this.#isRunning = false;
    this.#pump();
  }
}

/**
 * Writes all bytes durably. `fd` must be open with `O_DSYNC`. A short write is continued, so that the next one
 * reports its cause.
 */
function writeDurably(
  fd: number,
  bytes: Uint8Array,
  offset: number,
  done: (cause: Error | null) => void,
): void {
  write(fd, bytes, 0, bytes.length, offset, (cause, written) => {
    if (cause !== null) done(cause);
    else if (written < bytes.length) writeDurably(fd, bytes.subarray(written), offset + written, done);
    else if (IS_WRITE_DURABLE) done(null);
    else fdatasync(fd, done);
  });
}

function erasing(offset: number): (fd: number) => void {
  return (fd) => void writeSync(fd, new Uint8Array(BLOCK_BYTES), 0, BLOCK_BYTES, offset);
}

function withFile(path: string, use: (fd: number) => void, flags = 'r+'): void {
  const fd = openSync(path, flags);
  try {
    use(fd);
  } finally {
    closeSync(fd);
  }
}
