import { equalBytes } from '@flotilla/base';
import type { KeyRange } from '../../key-range.ts';
import type { SortedBatch } from '../../memtable/sorted-batch.ts';
import type { IngestedPart } from '../jobs/jobs.ts';

/** The input of one write job, and the key ranges that its table fills. */
export interface IngestedTable {
  readonly entries: Uint8Array<ArrayBuffer>;
  readonly parts: IngestedPart[];
  /** Adjacent batches share a range. */
  readonly ranges: KeyRange[];
}

/** Copies the ingested batches of a sealed memtable into the input of write jobs, a bounded amount at a time. */
export class IngestSource {
  readonly #batches: readonly SortedBatch[];
  readonly #tableBytes: number;
  #next = 0;
  #table: IngestedTable | undefined;
  #end = 0;

  constructor(batches: readonly SortedBatch[], tableBytes: number) {
    this.#batches = batches;
    this.#tableBytes = tableBytes;
  }

  get isDone(): boolean {
    return this.#next === this.#batches.length;
  }

  /** Continues the current table, and returns it once it is complete. */
  copy(bytesMax: number): IngestedTable | undefined {
    const table = this.#table ?? this.#beginTable();
    const { entries, parts, ranges } = table;
    for (const turnEnd = this.#end + bytesMax; this.#end < entries.length;) {
      if (this.#end >= turnEnd) return undefined;
      const { prefix, from, to, records } = this.#batches[this.#next++] as SortedBatch;
      const last = ranges.at(-1);
      const isAdjacent = last !== undefined && equalBytes(last.to, from);
      if (isAdjacent) ranges[ranges.length - 1] = { from: last.from, to };
      else ranges.push({ from, to });
      entries.set(records, this.#end);
      this.#end += records.length;
      parts.push({ prefix, bytes: records.length, isAdjacent });
    }
    this.#table = undefined;
    return table;
  }

  #beginTable(): IngestedTable {
    let bytes = 0;
    for (let at = this.#next; at < this.#batches.length && bytes < this.#tableBytes; at++)
      bytes += (this.#batches[at] as SortedBatch).records.length;
    this.#end = 0;
    this.#table = { entries: new Uint8Array(bytes), parts: [], ranges: [] };
    return this.#table;
  }
}
