import { compareBytes, must, plainBytes } from '@flotilla/base';
import type { SavedRecord } from '@flotilla/client';
import { type Batches, RunFile } from './run-file.ts';

interface SortLimits {
  /** The records that are sorted in memory. */
  readonly memoryBytes: number;
  /** This many files of one size are merged into a larger one. */
  readonly fanIn: number;
}

const LIMITS: SortLimits = { memoryBytes: 32 * 1024 * 1024, fanIn: 32 };
/** The objects of one record on the heap. */
const RECORD_OVERHEAD = 256;

function byKey(left: SavedRecord, right: SavedRecord): number {
  return compareBytes(left.key, right.key);
}

/** A view would keep its whole block in memory. */
function copyOf(bytes: Uint8Array): Uint8Array {
  return plainBytes(Buffer.from(bytes));
}

async function* sortedBatch(records: SavedRecord[]): Batches {
  yield records.sort(byKey);
}

async function* mergeTwo(left: Batches, right: Batches): Batches {
  const others = right[Symbol.asyncIterator]();
  let other = await others.next();
  let at = 0;
  for await (const batch of left) {
    let merged: SavedRecord[] = [];
    for (const record of batch) {
      while (other.done !== true) {
        const next = other.value[at];
        if (next === undefined) {
          yield merged;
          merged = [];
          other = await others.next();
          at = 0;
        } else if (byKey(next, record) < 0) {
          merged.push(next);
          at++;
        } else break;
      }
      merged.push(record);
    }
    yield merged;
  }
  for (; other.done !== true; other = await others.next(), at = 0) yield other.value.slice(at);
}

function merge(runs: readonly Batches[]): Batches {
  const half = runs.length >> 1;
  return half === 0 ? must(runs[0], 'a run') : mergeTwo(merge(runs.slice(0, half)), merge(runs.slice(half)));
}

/** An external merge sort by key. Memory and open files grow with the logarithm of the data. */
export class RecordSorter implements AsyncDisposable {
  readonly #limits: SortLimits;
  /** The files, by the number of merges that produced them. */
  readonly #levels: RunFile[][] = [];
  #records: SavedRecord[] = [];
  #bytes = 0;
  #count = 0;
  #spilled: Promise<void> = Promise.resolve();

  constructor(limits: SortLimits = LIMITS) {
    this.#limits = limits;
  }

  get count(): number {
    return this.#count;
  }

  /** Copies the records. Calls may overlap. */
  add(records: readonly SavedRecord[]): Promise<void> {
    for (const { key, value, expiresAt } of records) {
      this.#records.push({ key: copyOf(key), value: copyOf(value), expiresAt });
      this.#bytes += key.length + value.length + RECORD_OVERHEAD;
    }
    this.#count += records.length;
    if (this.#bytes >= this.#limits.memoryBytes) {
      const run = sortedBatch(this.#records);
      this.#records = [];
      this.#bytes = 0;
      this.#spilled = this.#spilled.then(() => this.#spill(run));
    }
    return this.#spilled;
  }

  /** Yields all records in key order. Every `add` must have finished. */
  sorted(): Batches {
    return merge([sortedBatch(this.#records), ...this.#levels.flat().map((file) => file.read())]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#levels.flat().map((file) => file.close()));
  }

  async #spill(run: Batches): Promise<void> {
    let file = await RunFile.create(run);
    for (const files of this.#levels) {
      if (files.push(file) < this.#limits.fanIn) return;
      file = await RunFile.create(merge(files.map((each) => each.read())));
      await Promise.all(files.splice(0).map((each) => each.close()));
    }
    this.#levels.push([file]);
  }
}
