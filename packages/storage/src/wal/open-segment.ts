import { closeSync, constants, fstatSync, openSync, type Stats } from 'node:fs';
import { resolve } from 'node:path';
import { readConfirmed } from '../read-errors/read-again.ts';
import { readUncached } from '../read-errors/system-disk.ts';
import { FRAME_HEADER_BYTES } from './frame.ts';
import { type Segment, segmentPath } from './segment.ts';

/** A segment whose file is open for synchronous writes. */
export interface OpenSegment {
  readonly segment: Segment;
  readonly path: string;
  readonly fd: number;
  readonly stats: Stats;
  /** The first bytes at the offset that `openSegment` was given. */
  readonly head: Uint8Array;
}

/** Opens a segment for appending. `offset` is that of the segment's last frame, or 0 if it has none. */
export function openSegment(directory: string, segment: Segment, offset: number): OpenSegment {
  const path = resolve(segmentPath(directory, segment.number));
  const fd = openSync(path, constants.O_RDWR | constants.O_DSYNC);
  try {
    const head = new Uint8Array(FRAME_HEADER_BYTES);
    readConfirmed(fd, head, offset);
    // Recovery may have found this header on the disk although the page cache holds zeros.
    if (head.every((byte) => byte === 0)) head.set(readUncached(path, offset, head.length) ?? []);
    return { segment, path, fd, stats: fstatSync(fd), head };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}
