import { asScan, type Scan } from '../calls/scan.ts';
import { checkOptions, limitArguments, type OptionRules } from '../options/check.ts';
import { callOptions } from '../options/rules.ts';
import { type CallOptions, limitsOf } from '../promise-operations.ts';
import type { Snapshot } from '../snapshots/snapshot.ts';
import { RECORDS } from './layout.ts';
import { checkShape, type Model } from './model.ts';
import { countIn, pageOf, pageQuery, rowsIn } from './pages.ts';
import type { Source } from './partitions.ts';
import { queryOf } from './query.ts';
import { checkSnapshot, partitionScope, type Reads, snapshotReads } from './reads.ts';
import { getRecords, scanRecords } from './records.ts';
import type { CollectionScanOptions, IndexName, KeyOf, ListOptions, Page, Where } from './types.ts';

export const callRules: OptionRules<CallOptions> = { options: callOptions };

/** A collection at the instant of a snapshot. Created by `collection.at`. It can be read until the snapshot is closed. */
export class CollectionSnapshot<T, Shape> {
  readonly #snapshot: Snapshot;
  readonly #model: Model<T>;

  /** @internal */
  constructor(snapshot: Snapshot, model: Model<T>) {
    checkSnapshot(snapshot);
    this.#snapshot = snapshot;
    this.#model = model;
  }

  /** Returns a record, or undefined if it was absent. */
  async get(key: KeyOf<T, Shape>, options?: CallOptions): Promise<T | undefined> {
    return (await this.getMany([key], options))[0];
  }

  /** Returns the records in the order of `keys`. */
  async getMany(keys: Iterable<KeyOf<T, Shape>>, options: CallOptions = {}): Promise<(T | undefined)[]> {
    checkOptions('a read of a collection', options, callRules);
    return await getRecords(this.#model, keys, async (addresses) => {
      await checkShape(this.#model, options);
      return await Promise.all(
        addresses.map(
          async ({ prefix, id }) => (await this.#reads(prefix, options).getMany([RECORDS + id]))[0],
        ),
      );
    });
  }

  /** Returns a page. All pages of a snapshot are of the same instant. */
  async list<Name extends IndexName<Shape>>(
    index: Name,
    where: Where<T, Shape, Name>,
    options: ListOptions = {},
  ): Promise<Page<T>> {
    const model = this.#model;
    const query = pageQuery(queryOf(model, index, where), options);
    await checkShape(model, limitsOf(options));
    return await pageOf(
      model,
      query,
      await rowsIn(this.#reads(query.prefix, limitsOf(options)), model, query),
    );
  }

  /** Iterates over the records of all partitions, which the snapshot must cover. */
  scan(options: CollectionScanOptions = {}): Scan<T> {
    const { scope } = this.#model;
    const sourceOf =
      (limits: CallOptions): Source =>
      (prefix) => {
        const snapshot = this.#snapshot.within(partitionScope(scope, prefix));
        return { keys: (range) => snapshot.keys({ ...range, ...limits }), scan: () => snapshot.scan(limits) };
      };
    return asScan(scanRecords(this.#model, options, sourceOf), scope.core);
  }

  /** Counts the records of a query, without transferring them. */
  async count<Name extends IndexName<Shape>>(
    index: Name,
    where: Where<T, Shape, Name>,
    options: CallOptions = {},
  ): Promise<number> {
    checkOptions('a count of a collection', options, callRules);
    const query = queryOf(this.#model, index, where);
    await checkShape(this.#model, options);
    return await countIn(this.#reads(query.prefix, options), this.#model, query);
  }

  #reads(prefix: string, options: CallOptions): Reads {
    return snapshotReads(this.#snapshot, this.#model.scope, prefix, options);
  }
}

limitArguments(CollectionSnapshot.prototype, {
  async: { get: 2, getMany: 2, list: 3, count: 3 },
  sync: { scan: 1 },
});
