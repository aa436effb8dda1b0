import { ChangeSorter, type SavedRecord, Spool } from '@flotilla/client';
import { temporaryFile } from './temporary-file.ts';

export type Batches = AsyncIterable<readonly SavedRecord[]>;

/** Sorts the records of a backup by key, in a temporary file if they exceed `memoryBytes`. */
export class RecordSorter implements Disposable {
  count = 0;
  readonly #file = temporaryFile();
  readonly #sorter: ChangeSorter;

  constructor(memoryBytes?: number) {
    this.#sorter = new ChangeSorter(new Spool(this.#file), memoryBytes);
  }

  /** Copies the records. Calls may overlap. */
  add(records: readonly SavedRecord[]): Promise<void> {
    this.count += records.length;
    return this.#sorter.add(
      records.map(({ key, value, expiresAt }) => ({
        type: 0,
        key,
        version: 0,
        createVersion: 0,
        expiresAt,
        value,
      })),
    );
  }

  /** Yields all records in key order. Every `add` must have finished. */
  async *sorted(): Batches {
    for await (const batch of await this.#sorter.finish()) yield batch as readonly SavedRecord[];
  }

  [Symbol.dispose](): void {
    this.#file.close();
  }
}
