import { type Addition, addRecords, type Model, type NewRecord } from '@flotilla/client/internal/collections';
import PQueue from 'p-queue';

const PARTITIONS_AT_ONCE = 16;

interface Waiting {
  readonly record: NewRecord;
  readonly result: PromiseWithResolvers<Addition>;
}

/** Adds records in batches. Those of one partition are written in their order, so they never conflict. The caller bounds their number. */
export class Batches {
  readonly #model: Model;
  readonly #queue = new PQueue({ concurrency: PARTITIONS_AT_ONCE });
  /** By partition. */
  readonly #waiting = new Map<string, Waiting[]>();

  constructor(model: Model) {
    this.#model = model;
  }

  add(record: NewRecord): Promise<Addition> {
    const { prefix } = record.address;
    const result = Promise.withResolvers<Addition>();
    const waiting = this.#waiting.getOrInsertComputed(prefix, () => []);
    if (waiting.push({ record, result }) === 1) void this.#queue.add(() => this.#write(prefix, waiting));
    return result.promise;
  }

  async #write(prefix: string, waiting: Waiting[]): Promise<void> {
    try {
      // The caller adds the rest of its chunk meanwhile.
      await undefined;
      while (waiting.length > 0) {
        const results = await addRecords(
          this.#model,
          waiting.map(({ record }) => record),
        );
        for (const [at, { result }] of waiting.splice(0, results.length).entries())
          result.resolve(results[at] as Addition);
      }
    } catch (error) {
      for (const { result } of waiting) result.reject(error);
    }
    this.#waiting.delete(prefix);
  }
}
