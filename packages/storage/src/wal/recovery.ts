import { readFileSync } from 'node:fs';
import { plainBytes } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { BLOCK_BYTES, type Frame, type FrameHeader, FrameScanner } from './frame.ts';
import { Replay, type ReplayedGroup } from './replay.ts';
import { decodeSegmentHeader, type Segment, segmentName, segmentNumbers, segmentPath } from './segment.ts';

/** What the files of a log contain. */
export interface RecoveredLog {
  readonly groups: readonly ReplayedGroup[];
  /** Corruption that cannot be attributed to a group. A log with any must not be used. */
  readonly problems: readonly string[];
  /** From the oldest that is needed to the one with the last frame. */
  readonly segments: readonly Segment[];
  /** A prepared segment without frames. */
  readonly next: Segment | undefined;
  /** Numbers of files that are no longer needed. */
  readonly released: readonly number[];
  /** Undefined only if there are problems. */
  readonly last: FrameHeader | undefined;
  /** Blocks with a header of an incomplete last frame, which does not count. */
  readonly tornBlocks: readonly { readonly segment: number; readonly offset: number }[];
}

/** The files of a log. */
export interface SegmentSource {
  /** Ascending. */
  readonly numbers: readonly number[];
  read(number: number): Uint8Array;
}

export function segmentsIn(path: string): SegmentSource {
  return {
    numbers: segmentNumbers(path),
    read: (number) => plainBytes(readFileSync(segmentPath(path, number))),
  };
}

/**
 * Reads the whole log and verifies every checksum (rules L5 and L8), without changing anything. A frame is
 * written only after its predecessor is durable, so only the last one can be torn. Any other mismatch is
 * corruption, and never shortens a log.
 */
export function recoverLog(source: SegmentSource, hasher: Hasher): RecoveredLog {
  return new Recovery(source, hasher).run();
}

interface ScannedSegment {
  readonly segment: Segment;
  readonly frames: Frame[];
  /** The blocks of the last frame that hold a header. */
  readonly lastBlocks: readonly number[];
}

class Recovery {
  readonly #source: SegmentSource;
  readonly #hasher: Hasher;
  readonly #problems: string[] = [];
  /** The newest segments, which are scanned first. Undefined for an unreadable one. */
  readonly #scanned = new Map<number, ScannedSegment | undefined>();
  readonly #replay = new Replay();
  #tornBlocks: RecoveredLog['tornBlocks'] = [];
  #tornSequence: number | undefined;
  #sequence: number | undefined;

  constructor(source: SegmentSource, hasher: Hasher) {
    this.#source = source;
    this.#hasher = hasher;
  }

  run(): RecoveredLog {
    const { numbers } = this.#source;
    const tail = this.#findTail();
    const last = tail?.frames.at(-1);
    const active = tail?.segment.number ?? 0;
    const oldest = Math.min(last?.oldestSegment ?? 0, active);
    if (last === undefined && this.#problems.length === 0)
      this.#problems.push('no segment has a valid frame');
    const segments: Segment[] = [];
    let expected = oldest;
    for (const number of numbers.filter((each) => each >= oldest && each <= active)) {
      if (number !== expected) this.#problem(expected, 'is missing');
      expected = number + 1;
      const scanned = this.#scanned.has(number) ? this.#scanned.get(number) : this.#scan(number);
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
    for (const { log } of groups) for (const run of log.runs) byNumber.get(run.segment)?.runs.push(run);
    const released = numbers.filter((number) => number < oldest);
    return { groups, problems: this.#problems, segments, next, released, last, tornBlocks: this.#tornBlocks };
  }

  /** Finds the segment with the last frame that counts, which names the oldest segment. */
  #findTail(): ScannedSegment | undefined {
    for (const number of this.#source.numbers.toReversed()) {
      const scanned = this.#scan(number);
      this.#scanned.set(number, scanned);
      if (scanned === undefined) continue;
      const torn = scanned.frames.at(-1);
      if (torn?.isComplete === false && this.#tornBlocks.length === 0) {
        scanned.frames.pop();
        this.#tornBlocks = scanned.lastBlocks.map((offset) => ({ segment: number, offset }));
        this.#tornSequence = torn.sequence;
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

  #scan(number: number): ScannedSegment | undefined {
    const file = this.#source.read(number);
    const header = decodeSegmentHeader(this.#hasher, file);
    const bytesMin = header?.capacity ?? BLOCK_BYTES;
    if (file.length < bytesMin) {
      this.#problem(number, `is truncated: it has ${file.length} bytes, expected at least ${bytesMin}`);
    } else if (header?.number !== number) this.#problem(number, 'has no valid header');
    if (header?.number !== number) return undefined;
    const scanner = new FrameScanner(this.#hasher, file, number, header.salt);
    const frames = [...scanner.frames()];
    const last = frames.at(-1);
    const lastBlocks = last?.isComplete === false ? scanner.blocksWithHeaders(last.offset) : [];
    return { segment: { ...header, end: BLOCK_BYTES, runs: [] }, frames, lastBlocks };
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
    this.#problems.push(`${segmentName(segment)} ${what}`);
  }
}
