import type { Hasher } from '@flotilla/ports';
import { BLOCK_BYTES, type Frame, type FrameHeader, FrameScanner } from './frame.ts';
import { Replay, type ReplayedGroup } from './replay.ts';
import { readSegmentTwice } from './reread-segment.ts';
import { decodeSegmentHeader, type Segment, segmentName } from './segment.ts';
import type { SegmentSource } from './segment-source.ts';

interface Block {
  readonly segment: number;
  readonly offset: number;
}

export interface TornFrame extends Block {
  readonly bytes: Uint8Array;
}

/** What the files of a log contain. */
export interface RecoveredLog {
  readonly groups: readonly ReplayedGroup[];
  /** Corruption that cannot be attributed to a group. A log with any must not be used. */
  readonly problems: readonly string[];
  /** From the oldest that is needed to the one with the last frame. */
  readonly segments: readonly Segment[];
  /** A prepared segment without frames. Undefined also if its header is unreadable, so that it is replaced. */
  readonly next: Segment | undefined;
  /** Numbers of files that are no longer needed. */
  readonly released: readonly number[];
  /** Undefined only if there are problems. */
  readonly last: FrameHeader | undefined;
  /** Blocks with a header of an incomplete last frame, which does not count. */
  readonly tornBlocks: readonly Block[];
  /** That frame, as it was read. */
  readonly tornFrame: TornFrame | undefined;
  /** Segments of which two reads returned different bytes. */
  readonly misreadSegments: readonly number[];
  /** Blocks that the disk cannot read. They count as corrupt. */
  readonly unreadableBlocks: readonly Block[];
}

/**
 * Reads the whole log and verifies every checksum (rules L5 and L8), without changing anything. A frame is
 * written only after its predecessor is durable, so only the last one can be torn. Any other mismatch is
 * corruption, and never shortens a log. Neither does an unreadable block, which may hold an intact frame.
 *
 * A wrong read can look like the end of the log, so the newest segments are always read twice. The others are read
 * again before corruption is reported.
 */
export function recoverLog(source: SegmentSource, hasher: Hasher): RecoveredLog {
  const first = new Recovery(source, hasher, false).batch();
  if (first.problems.length === 0 && first.groups.every(({ log }) => log.corruption === undefined))
    return first;
  return new Recovery(source, hasher, true).batch();
}

interface ScannedSegment {
  readonly segment: Segment;
  readonly frames: Frame[];
  /** The last frame if it may be torn, and its blocks that hold a header. */
  readonly torn: { readonly frame: TornFrame; readonly blocks: readonly number[] } | undefined;
}

class Recovery {
  readonly #source: SegmentSource;
  readonly #hasher: Hasher;
  readonly #readsAllTwice: boolean;
  readonly #misreadSegments: number[] = [];
  readonly #problems: string[] = [];
  /** The newest segments, which are scanned first. Undefined for an unreadable one. */
  readonly #scanned = new Map<number, ScannedSegment | undefined>();
  /** The offsets of unreadable blocks, by segment. */
  readonly #unreadable = new Map<number, readonly number[]>();
  /** For each segment whose header is unreadable, the highest sequence number of a frame with any salt. */
  readonly #headerless = new Map<number, number>();
  /** The newest frame that was found, even if it is torn. */
  #newest: { readonly segment: Segment; readonly frame: FrameHeader } | undefined;
  readonly #replay = new Replay();
  #tornBlocks: RecoveredLog['tornBlocks'] = [];
  #tornFrame: TornFrame | undefined;
  #tornSequence: number | undefined;
  #sequence: number | undefined;

  constructor(source: SegmentSource, hasher: Hasher, readsAllTwice: boolean) {
    this.#readsAllTwice = readsAllTwice;
    this.#source = source;
    this.#hasher = hasher;
  }

  batch(): RecoveredLog {
    const { numbers } = this.#source;
    const tail = this.#findTail();
    const last = tail?.frames.at(-1);
    const active = tail?.segment.number ?? 0;
    const oldest = Math.min(last?.oldestSegment ?? 0, active);
    this.#checkUnreadableTail();
    if (last === undefined && this.#problems.length === 0)
      this.#problems.push('no segment has a valid frame');
    const segments: Segment[] = [];
    let expected = oldest;
    for (const number of numbers.filter((each) => each >= oldest && each <= active)) {
      if (number !== expected) this.#problem(expected, 'is missing');
      expected = number + 1;
      const scanned = this.#scanned.has(number)
        ? this.#scanned.get(number)
        : this.#scan(number, this.#readsAllTwice);
      if (this.#headerless.has(number)) this.#problem(number, 'has no valid header');
      if (scanned === undefined) continue;
      this.#replaySegment(scanned);
      segments.push(scanned.segment);
    }
    const next = this.#scanned.get(active + 1)?.segment;
    if (last?.hasNext === true && !numbers.includes(active + 1)) this.#problem(active + 1, 'is missing');
    else if (last !== undefined && numbers.some((number) => number > active + 1)) {
      this.#problem(active + 1, 'has lost its frames');
    }
    const groups = this.#replay.finish();
    const byNumber = new Map(segments.map((segment) => [segment.number, segment]));
    for (const { log } of groups)
      for (const batch of log.batches) byNumber.get(batch.segment)?.batches.push(batch);
    const released = numbers.filter((number) => number < oldest);
    const unreadableBlocks = [...this.#unreadable].flatMap(([segment, offsets]) =>
      offsets.map((offset) => ({ segment, offset })),
    );
    return {
      groups,
      problems: this.#problems,
      segments,
      next,
      released,
      last,
      tornBlocks: this.#tornBlocks,
      tornFrame: this.#tornFrame,
      misreadSegments: this.#misreadSegments,
      unreadableBlocks,
    };
  }

  /** Finds the segment with the last frame that counts, which names the oldest segment. */
  #findTail(): ScannedSegment | undefined {
    for (const number of this.#source.numbers.toReversed()) {
      const scanned = this.#scan(number, true);
      this.#scanned.set(number, scanned);
      if (scanned === undefined) continue;
      const frame = scanned.frames.at(-1);
      if (frame !== undefined) this.#newest ??= { segment: scanned.segment, frame };
      if (scanned.torn !== undefined && this.#tornBlocks.length === 0) {
        this.#tornFrame = scanned.torn.frame;
        this.#tornBlocks = scanned.torn.blocks.map((offset) => ({ segment: number, offset }));
        this.#tornSequence = scanned.frames.pop()?.sequence;
      }
      const last = scanned.frames.at(-1);
      if (last === undefined) continue;
      if (this.#tornSequence !== undefined && this.#tornSequence !== last.sequence + 1) {
        this.#problem(number, `has lost the frames after offset ${last.offset}`);
      }
      return scanned;
    }
    return undefined;
  }

  /**
   * Checks the unreadable blocks after the newest frame. Unreadable blocks must not hide a successor of the newest
   * frame. It would begin in one of two places.
   */
  #checkUnreadableTail(): void {
    const { segment, frame } = this.#newest ?? {};
    for (const [number, sequence] of this.#headerless) {
      const isUnused = frame !== undefined && number - 1 === segment?.number && sequence < frame.sequence;
      if (!isUnused) this.#problem(number, 'has no valid header');
    }
    if (segment === undefined || frame === undefined) return;
    const end = frame.offset + frame.bytes;
    if (this.#unreadable.get(segment.number)?.includes(end))
      this.#problem(segment.number, `may have a commit in the unreadable block at offset ${end}`);
    // A frame goes to the next segment only if it does not fit this one. Its last block has a header too, and the
    // offset of that block equals the size of the frame.
    const next = this.#unreadable.get(segment.number + 1) ?? [];
    if (frame.hasNext && next.includes(BLOCK_BYTES) && next.some((last) => end + last > segment.capacity))
      this.#problem(segment.number + 1, `may have a commit in the unreadable block at offset ${BLOCK_BYTES}`);
  }

  #scan(number: number, readsTwice: boolean): ScannedSegment | undefined {
    const { bytes: file, unreadable } = readsTwice
      ? readSegmentTwice(this.#source, number, this.#hasher, () => this.#misreadSegments.push(number))
      : this.#source.read(number);
    this.#unreadable.set(number, unreadable);
    if (unreadable[0] === 0) {
      let highest = 0;
      for (const { sequence } of new FrameScanner(this.#hasher, file, number, undefined).frames())
        highest = Math.max(highest, sequence);
      this.#headerless.set(number, highest);
      return undefined;
    }
    const header = decodeSegmentHeader(this.#hasher, file);
    const bytesMin = header?.capacity ?? BLOCK_BYTES;
    if (file.length < bytesMin) {
      this.#problem(number, `is truncated: it has ${file.length} bytes, expected at least ${bytesMin}`);
    } else if (header?.number !== number) this.#problem(number, 'has no valid header');
    if (header?.number !== number) return undefined;
    const scanner = new FrameScanner(this.#hasher, file, number, header.salt);
    const frames = [...scanner.frames()];
    const last = frames.at(-1);
    const torn =
      last !== undefined && mayBeTorn(last, file.length, unreadable)
        ? {
            frame: {
              segment: number,
              offset: last.offset,
              bytes: file.slice(last.offset, last.offset + last.bytes),
            },
            blocks: scanner.blocksWithHeaders(last.offset),
          }
        : undefined;
    return { segment: { ...header, end: BLOCK_BYTES, batches: [] }, frames, torn };
  }

  #replaySegment({ segment, frames }: ScannedSegment): void {
    const { number } = segment;
    if (frames.length === 0) this.#problem(number, 'has lost its frames');
    for (const { offset, bytes, sequence, records } of frames) {
      if (offset !== segment.end || sequence !== (this.#sequence ?? sequence - 1) + 1) {
        this.#problem(number, `has no valid frame before the one at offset ${offset}`);
      }
      if (records === undefined) this.#problem(number, `has a corrupt frame at offset ${offset}`);
      for (const record of records ?? []) this.#replay.take(record, number);
      this.#sequence = sequence;
      segment.end = offset + bytes;
    }
  }

  #problem(segment: number, what: string): void {
    const [first] = this.#unreadable.get(segment) ?? [];
    const cause = first === undefined ? '' : ` (I/O error at offset ${first})`;
    this.#problems.push(`${segmentName(segment)} ${what}${cause}`);
  }
}

/**
 * Whether a frame may be a torn write. A frame with an unreadable block may have been written in full and
 * acknowledged, so it counts as corrupt.
 */
function mayBeTorn(
  { isComplete, offset, bytes }: Frame,
  fileBytes: number,
  unreadable: readonly number[],
): boolean {
  if (offset + bytes > fileBytes) return true;
  return !isComplete && !unreadable.some((block) => block >= offset && block < offset + bytes);
}
