import { getMany } from '../calls/many-keys.ts';
import { admitted } from '../calls/pending.ts';
import { asScan, type Scan } from '../calls/scan.ts';
import { validated } from '../calls/scope.ts';
import { TimeLimit } from '../calls/time-limit.ts';
import { checkOptions, limitArguments } from '../options/check.ts';
import { type CallOptions, limitsOf } from '../promise-operations.ts';
import type { Snapshot } from '../snapshots/snapshot.ts';
import { type OperationMessage, traced } from '../telemetry.ts';
import type { Tx } from '../transactions/types.ts';
import { recordKey } from './address.ts';
import { buildIndexes, dropIndex } from './build.ts';
import { type Change, insert, put, remove, update } from './changes.ts';
import { commitChange, commitInsert } from './commit.ts';
import { ROOT } from './layout.ts';
import { migrate } from './migrate.ts';
import { checkShape, type Model } from './model.ts';
import { countAtOnce, pageOf, pageQuery, rowsNow } from './pages.ts';
import { currentSource } from './partitions.ts';
import { queryOf } from './query.ts';
import { getRecords, scanRecords } from './records.ts';
import { CollectionSnapshot, callRules } from './snapshot.ts';
import { CollectionTx } from './transaction.ts';
import type {
  CollectionProgress,
  CollectionScanOptions,
  CollectionWatchOptions,
  CollectionWorkOptions,
  IndexName,
  KeyOf,
  ListOptions,
  Page,
  PartitionOf,
  Where,
} from './types.ts';
import { type PartitionWatch, watchPartition } from './watch.ts';
import { Work } from './work.ts';

/**
 * Records of the type `T` with indexes. Created by `db.collection`. Each write is a transaction that also maintains every index of
 * the cluster, including those that this process does not declare. A record that fails the schema causes an `InvalidValueError`.
 */
export class Collection<T, Input, Shape> {
  readonly #model: Model<T>;

  /** @internal */
  constructor(model: Model<T>) {
    this.#model = model;
  }

  /** Returns a record, or undefined if it is absent. */
  async get(key: KeyOf<T, Shape>, options: CallOptions = {}): Promise<T | undefined> {
    return (await this.#get('get', [key], options))[0];
  }

  /** Returns the records of one instant, in the order of `keys`. */
  getMany(keys: Iterable<KeyOf<T, Shape>>, options: CallOptions = {}): Promise<(T | undefined)[]> {
    return this.#get('getMany', keys, options);
  }

  /**
   * Returns a page of one instant, in the order of an index. Paging never repeats or skips a record that stays unchanged.
   * Throws `IndexNotReadyError` until the index is built.
   */
  list<Name extends IndexName<Shape>>(
    index: Name,
    where: Where<T, Shape, Name>,
    options: ListOptions = {},
  ): Promise<Page<T>> {
    return this.#call('scan', async () => {
      const model = this.#model;
      const query = pageQuery(queryOf(model, index, where), options);
      return await pageOf(model, query, await rowsNow(model, query, await this.#start(limitsOf(options))));
    });
  }

  /** Iterates over the records of all partitions, each in the order of its key. For those of one instant, use `at`. */
  scan(options: CollectionScanOptions = {}): Scan<T> {
    const model = this.#model;
    return asScan(
      scanRecords(model, options, (limits) => currentSource(model, limits)),
      model.scope.core,
    );
  }

  /** Counts the records of a query, without transferring them. Its time grows with their number. */
  count<Name extends IndexName<Shape>>(
    index: Name,
    where: Where<T, Shape, Name>,
    options: CallOptions = {},
  ): Promise<number> {
    return this.#call('count', async () => {
      const query = queryOf(this.#model, index, where);
      return await countAtOnce(this.#model, query, await this.#start(options));
    });
  }

  /** Adds a record, and returns it as `get` would. Throws `DuplicateError` if its key or a unique index has another record. */
  insert(record: Input, options: CallOptions = {}): Promise<T> {
    return this.#call('atomic', async () => {
      const change = (await insert(this.#model, record)) as Change<T & object>;
      return await commitInsert(this.#model, change, await this.#start(options));
    });
  }

  /** Adds or replaces a record, and returns it as `get` would. Stored fields that the schema removes are kept. */
  put(record: Input, options: CallOptions = {}): Promise<T> {
    return this.#write(() => put(this.#model, record), options);
  }

  /**
   * Atomically changes a record, and returns it as `get` would, or undefined if it is absent. `change` has the changed fields, or is
   * a synchronous function that returns the new record. That runs again after a conflict, so it must have no side effects.
   */
  update(
    key: KeyOf<T, Shape>,
    change: Partial<Input> | ((record: T) => Input),
    options: CallOptions = {},
  ): Promise<T | undefined> {
    return this.#write(() => update(this.#model, key, change), options);
  }

  /** Deletes a record, even an invalid one. Returns whether it existed. */
  delete(key: KeyOf<T, Shape>, options: CallOptions = {}): Promise<boolean> {
    return this.#write(() => remove(this.#model, key), options);
  }

  /** Returns this collection within a transaction of `db.transaction` or `db.begin`. */
  in(tx: Tx): CollectionTx<T, Input, Shape> {
    return new CollectionTx(tx, this.#model);
  }

  /** Returns this collection at the instant of a snapshot. The prefix `collection/` covers all collections. */
  at(snapshot: Snapshot): CollectionSnapshot<T, Shape> {
    return new CollectionSnapshot(snapshot, this.#model);
  }

  /** Delivers every change of the records of one partition once, like `db.watch`. Without partitions, pass `{}`. */
  watch(
    partition: PartitionOf<T, Shape>,
    options: CollectionWatchOptions = {},
  ): PartitionWatch<T, KeyOf<T, Shape>> {
    return watchPartition(this.#model, partition, options);
  }

  /**
   * Builds the declared indexes that are missing, while other processes write. Any process can call it again to continue.
   * If two records violate a new unique index, it removes that index, and throws a `DuplicateError` that names both.
   */
  buildIndexes(options: CollectionWorkOptions = {}): Promise<CollectionProgress> {
    return this.#work('buildIndexes', options, async (work) => {
      await buildIndexes(this.#model, work);
      return work.progress;
    });
  }

  /** Deletes an index and its entries, whether or not it is declared. Returns whether it existed. */
  dropIndex(name: string, options: CollectionWorkOptions = {}): Promise<boolean> {
    return this.#work('dropIndex', options, (work) => dropIndex(this.#model, name, work));
  }

  /**
   * Replaces each record by the result of `change`, once for each `name`. Any process can call it again to continue. `change` receives
   * the stored JSON, and must return a valid record. Records that are written meanwhile may reach it too, so it must recognize the new form.
   */
  migrate<Former = Record<string, unknown>>(
    name: string,
    change: (record: Former) => Input | Record<string, unknown>,
    options: CollectionWorkOptions = {},
  ): Promise<CollectionProgress> {
    return this.#work('migrate', options, async (work) => {
      await migrate(this.#model, name, change, work);
      return work.progress;
    });
  }

  #call<R>(operation: OperationMessage['operation'], start: () => Promise<R>): Promise<R> {
    const { scope, name } = this.#model;
    return traced(scope, operation, admitted(scope.core, start), ROOT + name);
  }

  async #start(options: CallOptions): Promise<TimeLimit> {
    checkOptions('this call of a collection', options, callRules);
    const limit = new TimeLimit(
      this.#model.scope.core,
      options,
      () => 'the deadline of the call passed: nothing was applied',
    );
    await checkShape(this.#model, options);
    return limit;
  }

  #get(
    operation: 'get' | 'getMany',
    keys: Iterable<unknown>,
    options: CallOptions,
  ): Promise<(T | undefined)[]> {
    return this.#call(operation, () =>
      getRecords(this.#model, keys, async (addresses) =>
        getMany(validated(this.#model.scope), addresses.map(recordKey), (await this.#start(options)).next()),
      ),
    );
  }

  #write<R>(prepare: () => Promise<Change<R>>, options: CallOptions): Promise<R> {
    return this.#call(
      'transaction',
      async () => await commitChange(this.#model, await prepare(), await this.#start(options)),
    );
  }

  #work<R>(call: string, options: CollectionWorkOptions, run: (work: Work) => Promise<R>): Promise<R> {
    return admitted(this.#model.scope.core, async () => await run(new Work(call, options)));
  }
}

limitArguments(Collection.prototype, {
  async: {
    get: 2,
    getMany: 2,
    list: 3,
    count: 3,
    insert: 2,
    put: 2,
    update: 3,
    delete: 2,
    buildIndexes: 1,
    dropIndex: 2,
    migrate: 3,
  },
  sync: { scan: 1, in: 1, at: 1, watch: 2 },
});
