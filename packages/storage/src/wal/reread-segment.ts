import type { Hasher } from '@flotilla/ports';
import { FrameScanner } from './frame.ts';
import { decodeSegmentHeader } from './segment.ts';
import type { SegmentContents, SegmentSource } from './segment-source.ts';

/**
 * Reads a segment twice. If the reads differ, it returns the one with more valid checksums, because a wrong read can
 * hide a frame but cannot create one.
 */
export function readSegmentTwice(
  source: SegmentSource,
  number: number,
  hasher: Hasher,
  onDifference: () => void,
): SegmentContents {
  const first = source.read(number);
  const second = source.readAgain(number);
  if (Buffer.compare(first.bytes, second.bytes) === 0) return first;
  onDifference();
  const gain = validParts(second.bytes, number, hasher) - validParts(first.bytes, number, hasher);
  return gain > 0 ? second : first;
}

/** Counts the segment header, a sufficient length, and each valid frame header, directory and record. */
function validParts(file: Uint8Array, number: number, hasher: Hasher): number {
  const header = decodeSegmentHeader(hasher, file);
  if (header?.number !== number) return 0;
  let count = file.length < header.capacity ? 1 : 2;
  for (const { records, isComplete } of new FrameScanner(hasher, file, number, header.salt).frames()) {
    count += 1 + Number(records !== undefined) + Number(isComplete);
    for (const record of records ?? []) if ('batch' in record && !record.batch.isCorrupt) count++;
  }
  return count;
}
