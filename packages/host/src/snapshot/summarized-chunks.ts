import { concatBytes } from '@flotilla/base';
import { SNAPSHOT_SUMMARIES_MAX, type SnapshotSegment, type SnapshotSummaryReply } from '@flotilla/wire';
import type { Chunk } from './chunks.ts';

const BYTES_MAX = 8_388_608;

interface Summarized {
  /** After the reply, it has only the items that the receiver lacks. */
  chunk: Chunk;
  readonly fullBytes: number;
  readonly segmentBytes: readonly number[];
}

/** The chunks of an outgoing incremental snapshot, from their summary to their acknowledgement. */
export class SummarizedChunks {
  nextNumber = 0;
  #nextReply = 0;
  readonly #chunks = new Map<number, Summarized>();

  get isFull(): boolean {
    const bytes = [...this.#chunks.values()].reduce((sum, { fullBytes }) => sum + fullBytes, 0);
    return this.#chunks.size >= SNAPSHOT_SUMMARIES_MAX || bytes >= BYTES_MAX;
  }

  add(chunk: Chunk, segments: readonly SnapshotSegment[]): void {
    const segmentBytes = segments.map(({ bytes }) => bytes);
    this.#chunks.set(this.nextNumber++, { chunk, fullBytes: chunk.items.length, segmentBytes });
  }

  /** Returns false if an earlier reply was lost or this one does not fit its summary. */
  onReply({ number, reused }: SnapshotSummaryReply): boolean {
    if (number < this.#nextReply) return true;
    const summarized = this.#chunks.get(number);
    if (number > this.#nextReply || summarized?.segmentBytes.length !== reused.length) return false;
    const { chunk, segmentBytes } = summarized;
    let end = 0;
    const missing = segmentBytes.flatMap((bytes, at) => {
      end += bytes;
      return reused[at] === true ? [] : [chunk.items.subarray(end - bytes, end)];
    });
    summarized.chunk = { ...chunk, items: concatBytes(...missing) };
    this.#nextReply++;
    return true;
  }

  /** Returns the chunk if it may be sent. Earlier chunks count against the window by the fraction that was sent. */
  sendable(number: number, window: number): Chunk | undefined {
    let inFlight = 0;
    for (const [earlier, { chunk, fullBytes }] of this.#chunks) {
      if (earlier < number) inFlight += chunk.items.length / fullBytes;
    }
    return number < this.#nextReply && inFlight < window ? this.#chunks.get(number)?.chunk : undefined;
  }

  releaseBefore(number: number): void {
    for (const earlier of this.#chunks.keys()) if (earlier < number) this.#chunks.delete(earlier);
  }
}
