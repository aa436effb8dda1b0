import { closeSync, fstatSync, openSync, readFileSync, readSync } from 'node:fs';
import { plainBytes } from '@flotilla/base';
import { readUncached } from '../read-errors/system-disk.ts';
import { BLOCK_BYTES } from './frame.ts';
import { segmentNumbers, segmentPath } from './segment.ts';

export interface SegmentContents {
  readonly bytes: Uint8Array;
  /** The offsets of the blocks that the disk cannot read, ascending. `bytes` has zeros there. */
  readonly unreadable: readonly number[];
}

/** The files of a log. */
export interface SegmentSource {
  /** Ascending. */
  readonly numbers: readonly number[];
  read(number: number): SegmentContents;
  /** Bypasses the page cache if it can. */
  readAgain(number: number): SegmentContents;
}

export function segmentsIn(path: string): SegmentSource {
  const read = (number: number): SegmentContents => readSegment(segmentPath(path, number));
  const readAgain = (number: number): SegmentContents => {
    const bytes = readUncached(segmentPath(path, number));
    return bytes === undefined ? read(number) : { bytes, unreadable: [] };
  };
  return { numbers: segmentNumbers(path), read, readAgain };
}

/**
 * Reads a segment, and lists its unreadable blocks. A bad sector, or a checksum failure in the file system, gives
 * `EIO` and not changed bytes.
 */
function readSegment(path: string): SegmentContents {
  try {
    return { bytes: plainBytes(readFileSync(path)), unreadable: [] };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error;
  }
  const fd = openSync(path, 'r');
  try {
    const bytes = new Uint8Array(fstatSync(fd).size);
    const unreadable: number[] = [];
    for (let offset = 0; offset < bytes.length; offset += BLOCK_BYTES) {
      const block = bytes.subarray(offset, offset + BLOCK_BYTES);
      if (readBlock(fd, block, offset)) continue;
      block.fill(0);
      unreadable.push(offset);
    }
    return { bytes, unreadable };
  } finally {
    closeSync(fd);
  }
}

function readBlock(fd: number, block: Uint8Array, offset: number): boolean {
  try {
    return readSync(fd, block, 0, block.length, offset) === block.length;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EIO') return false;
    throw error;
  }
}
