import { fstatSync, readSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { equalBytes } from '@flotilla/base';
import { changedWhileOpen, type DataDirectoryError } from '../datadir/errors.ts';
import { FRAME_HEADER_BYTES } from './frame.ts';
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
  #active:
    | { readonly segment: Segment; readonly path: string; readonly fd: number; stats: Stats }
    | undefined;
  #fault: DataDirectoryError | undefined;

  constructor(path: string) {
    this.#path = resolve(path);
  }

  /** `fd` is the open file of the active segment, and `offset` that of its last frame, or 0. */
  watch(segment: Segment, fd: number, offset: number): void {
    this.#active = { segment, fd, path: segmentPath(this.#path, segment.number), stats: fstatSync(fd) };
    readSync(fd, this.#expected, 0, FRAME_HEADER_BYTES, offset);
    this.#expectedAt = offset;
  }

  /** Checks the active file after a write, and expects the new frame from then on. */
  checkWrite(frame: Uint8Array, offset: number): DataDirectoryError | undefined {
    this.check([]);
    this.#expected.set(frame.subarray(0, FRAME_HEADER_BYTES));
    this.#expectedAt = offset;
    return this.#fault;
  }

  /** Checks the active file, and that the files of the other segments exist in full. */
  check(others: readonly Segment[]): DataDirectoryError | undefined {
    const active = this.#active;
    if (active === undefined) return this.#fault;
    this.#check(active.segment, () => {
      const found = statSync(active.path, { throwIfNoEntry: false });
      if (found === undefined) return fstatSync(active.fd).nlink === 0 ? 'was deleted' : 'was moved';
      if (found.ino !== active.stats.ino || found.dev !== active.stats.dev) return 'was replaced';
      readSync(active.fd, this.#found, 0, FRAME_HEADER_BYTES, this.#expectedAt);
      const isIntact = equalBytes(this.#found, this.#expected);
      return truncation(active.segment, found) ?? (isIntact ? undefined : 'was overwritten');
    });
    for (const segment of others) {
      this.#check(segment, () => {
        const found = statSync(segmentPath(this.#path, segment.number), { throwIfNoEntry: false });
        return found === undefined ? 'was deleted or moved' : truncation(segment, found);
      });
    }
    return this.#fault;
  }

  close(): void {
    this.#active = undefined;
  }

  #check(segment: Segment, findChange: () => string | undefined): void {
    if (this.#fault !== undefined) return;
    let change: string | undefined;
    try {
      change = findChange();
    } catch (cause) {
      change = `became inaccessible (${(cause as NodeJS.ErrnoException).code})`;
    }
    if (change === undefined) return;
    const name = segmentName(segment.number);
    this.#fault = changedWhileOpen(dirname(this.#path), basename(this.#path), name, change);
  }
}

function truncation({ capacity, end }: Segment, { size }: Stats): string | undefined {
  const bytes = Math.max(capacity, end);
  return size < bytes ? `was truncated from ${bytes} to ${size} bytes` : undefined;
}
