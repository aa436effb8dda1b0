import { closeSync, fstatSync, openSync, readSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { equalBytes } from '@flotilla/base';
import { changedWhileOpen, type DataDirectoryError } from '../datadir/errors.ts';
import { FileStatus } from '../datadir/file-status.ts';
import { readUncached } from '../read-errors/system-disk.ts';
import { FRAME_HEADER_BYTES } from './frame.ts';
import type { OpenSegment } from './open-segment.ts';
import { type Segment, segmentName, segmentPath } from './segment.ts';

/**
 * Detects that another process deleted, moved, replaced, truncated or overwrote the files of an open log.
 * Writes to such a file still succeed, but a restart would not find them. A fault is permanent.
 */
export class SegmentGuard {
  readonly #path: string;
  /** Bytes that the active file must contain: the start of its last frame, or of its header. */
  readonly #expected = new Uint8Array(FRAME_HEADER_BYTES);
  readonly #found = new Uint8Array(FRAME_HEADER_BYTES);
  #expectedAt = 0;
  readonly #status = new FileStatus();
  #active: OpenSegment | undefined;

  constructor(path: string) {
    this.#path = resolve(path);
  }

  /** Why the latest check was incomplete. */
  get checkError(): Error | undefined {
    return this.#status.checkError;
  }

  /** Expects `bytes` at `offset` of the active segment: its last frame, or its header. */
  watch(active: OpenSegment, bytes: Uint8Array, offset: number): void {
    this.#active = active;
    this.#expected.set(bytes.subarray(0, FRAME_HEADER_BYTES));
    this.#expectedAt = offset;
  }

  /** Checks the active file, and that the files of the other segments exist in full. */
  check(others: readonly Segment[]): DataDirectoryError | undefined {
    const active = this.#active;
    if (active === undefined) return this.#status.fault;
    return this.#status.check([
      () => this.#faultOf(active.segment, pathChange(active)),
      () => this.#faultOf(active.segment, this.#contentChange(active)),
      ...others.map((segment) => () => this.#faultOf(segment, this.#closedChange(segment))),
    ]);
  }

  /**
   * Checks the active file after `frame` was written at `offset`. It avoids `stat` unless something is wrong: after a
   * `stat`, Linux 6.13 and later give the next write a new timestamp, so each commit would also change the inode.
   */
  checkWritten(frame: Uint8Array, offset: number): DataDirectoryError | undefined {
    const active = this.#active;
    return active !== undefined && this.#isReadable(active, frame, offset)
      ? this.#status.fault
      : this.check([]);
  }

  close(): void {
    this.#active = undefined;
  }

  /** Whether a restart would find the new frame, its predecessor and the end of the file under the segment's path. */
  #isReadable({ path, segment }: OpenSegment, frame: Uint8Array, offset: number): boolean {
    try {
      const fd = openSync(path, 'r');
      try {
        return (
          this.#contains(fd, frame.subarray(0, FRAME_HEADER_BYTES), offset) &&
          this.#contains(fd, this.#expected, this.#expectedAt) &&
          readSync(fd, this.#found, 0, 1, Math.max(segment.capacity, offset + frame.length) - 1) === 1
        );
      } finally {
        closeSync(fd);
      }
    } catch {
      return false;
    }
  }

  #contains(fd: number, header: Uint8Array, offset: number): boolean {
    const bytes = readSync(fd, this.#found, 0, FRAME_HEADER_BYTES, offset);
    return bytes === FRAME_HEADER_BYTES && equalBytes(this.#found, header);
  }

  #contentChange({ fd, path }: OpenSegment): string | undefined {
    const bytes = readSync(fd, this.#found, 0, FRAME_HEADER_BYTES, this.#expectedAt);
    if (bytes < FRAME_HEADER_BYTES) return 'was truncated';
    if (equalBytes(this.#found, this.#expected)) return undefined;
    const stored = readUncached(path, this.#expectedAt, FRAME_HEADER_BYTES);
    return stored !== undefined && equalBytes(stored, this.#expected) ? undefined : 'was overwritten';
  }

  #closedChange(segment: Segment): string | undefined {
    const found = statSync(segmentPath(this.#path, segment.number), { throwIfNoEntry: false });
    return found === undefined ? 'was deleted or moved' : truncation(segment, found);
  }

  #faultOf({ number }: Segment, change: string | undefined): DataDirectoryError | undefined {
    if (change === undefined) return undefined;
    return changedWhileOpen(dirname(this.#path), basename(this.#path), segmentName(number), change);
  }
}

function pathChange({ segment, path, fd, stats }: OpenSegment): string | undefined {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) return fstatSync(fd).nlink === 0 ? 'was deleted' : 'was moved';
  return found.ino === stats.ino && found.dev === stats.dev ? truncation(segment, found) : 'was replaced';
}

function truncation({ capacity, end }: Segment, { size }: Stats): string | undefined {
  const bytes = Math.max(capacity, end);
  return size < bytes ? `was truncated from ${bytes} to ${size} bytes` : undefined;
}
