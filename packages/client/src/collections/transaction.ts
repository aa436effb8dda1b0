import { InvalidArgumentError } from '../errors.ts';
import type { KeySpace } from '../key-space.ts';
import { limitArguments } from '../options/check.ts';
import type { CallOptions } from '../promise-operations.ts';
import { TransactionBuffer } from '../transactions/buffer.ts';
import type { Tx } from '../transactions/types.ts';
import { recordKey } from './address.ts';
import { type Change, insert, put, remove, update } from './changes.ts';
import { expectedKeys } from './commit.ts';
import { CATALOGS } from './layout.ts';
import { checkShape, type Model } from './model.ts';
import { countIn, pageOf, pageQuery, rowsIn } from './pages.ts';
import { type Query, queryOf } from './query.ts';
import { type Reads, transactionReads } from './reads.ts';
import { getRecords } from './records.ts';
import type { IndexName, KeyOf, ListOptions, Page, Where } from './types.ts';

/** What all collections in one transaction share. */
interface Shared {
  /** Settles when the pages and counts that were called so far have. */
  queries: Promise<unknown> | undefined;
  /** The collections and shapes that were checked. Until a collection has a catalog, each check is a read. */
  readonly checked: Set<string>;
}

const sharedByTx = new WeakMap<TransactionBuffer, Shared>();

/**
 * A collection in a running transaction. Created by `collection.in`. Its writes take effect in the order of their calls, and a read sees the earlier ones.
 * As in PostgreSQL, a write that throws also fails the transaction, even if its error is caught.
 */
export class CollectionTx<T, Input, Shape> {
  readonly #tx: TransactionBuffer;
  readonly #model: Model<T>;
  /** Maps the keys of the collection's client to those of the transaction. */
  readonly #inner: KeySpace;
  readonly #shared: Shared;

  /** @internal */
  constructor(tx: Tx, model: Model<T>) {
    if (!(tx instanceof TransactionBuffer))
      throw new InvalidArgumentError(
        'in() needs a transaction from db.transaction() or db.begin(); for that of a view, pass tx.raw',
      );
    const inner = tx.locate(model.scope);
    if (inner === undefined)
      throw new InvalidArgumentError(
        "the collection is outside the transaction's client or namespace: create both from the same db",
      );
    this.#tx = tx;
    this.#model = model;
    this.#inner = inner;
    this.#shared = sharedByTx.getOrInsertComputed(tx, () => ({ queries: undefined, checked: new Set() }));
  }

  /** Returns a record, or undefined if it is absent. */
  async get(key: KeyOf<T, Shape>): Promise<T | undefined> {
    return (await this.getMany([key]))[0];
  }

  /** Returns the records in the order of `keys`. */
  getMany(keys: Iterable<KeyOf<T, Shape>>): Promise<(T | undefined)[]> {
    return getRecords(this.#model, keys, async (addresses) => {
      await this.#earlierWrites();
      return await this.#tx.getMany(addresses.map((address) => this.#inner.stored(recordKey(address))));
    });
  }

  /** Returns a page, with the transaction's own writes. The commit checks that its range has not changed. */
  async list<Name extends IndexName<Shape>>(
    index: Name,
    where: Where<T, Shape, Name>,
    options: Omit<ListOptions, 'timeout' | 'signal'> = {},
  ): Promise<Page<T>> {
    const model = this.#model;
    const query = pageQuery(queryOf(model, index, where), options);
    if ('timeout' in options || 'signal' in options)
      throw new InvalidArgumentError(
        'a list in a transaction has no timeout or signal: pass them to the transaction',
      );
    return await pageOf(model, query, await this.#query(query, (reads) => rowsIn(reads, model, query)));
  }

  /** Counts the records of a query, of which a transaction can read 10,000. */
  async count<Name extends IndexName<Shape>>(index: Name, where: Where<T, Shape, Name>): Promise<number> {
    const model = this.#model;
    const query = queryOf(model, index, where);
    return await this.#query(query, (reads) => countIn(reads, model, query));
  }

  /** Like `Collection.insert`. */
  insert(record: Input): Promise<T> {
    return this.#write(insert(this.#model, record));
  }

  /** Like `Collection.put`. */
  put(record: Input): Promise<T> {
    return this.#write(put(this.#model, record));
  }

  /** Like `Collection.update`. */
  update(key: KeyOf<T, Shape>, change: Partial<Input> | ((record: T) => Input)): Promise<T | undefined> {
    return this.#write(update(this.#model, key, change));
  }

  /** Like `Collection.delete`. */
  delete(key: KeyOf<T, Shape>): Promise<boolean> {
    return this.#write(remove(this.#model, key));
  }

  async #checkShape(options: CallOptions): Promise<void> {
    const { checked } = this.#shared;
    const { scope, name, partition, key } = this.#model;
    const shape = JSON.stringify([scope.keys.describe(name), partition, key]);
    if (!checked.has(shape)) await checkShape(this.#model, options);
    checked.add(shape);
  }

  #earlierWrites(): Promise<void> {
    return this.#tx.defer(this.#inner, CATALOGS + this.#model.name, (_, options) =>
      this.#checkShape(options),
    );
  }

  /** A query takes several reads, so later writes wait for it. Other queries do not. */
  #query<R>({ prefix }: Query, read: (reads: Reads) => Promise<R>): Promise<R> {
    const result = this.#earlierWrites().then(() =>
      read(transactionReads(this.#tx, this.#model.scope, prefix)),
    );
    this.#shared.queries = Promise.allSettled([this.#shared.queries, result]);
    return result;
  }

  /** The reads of all writes start at once. The commit waits for a write that the body has not awaited. */
  #write<R>(prepared: Promise<Change<R>>): Promise<R> {
    const fetched = prepared.then(async (change) => {
      if (this.#tx.isOpen) await this.#tx.getMany(expectedKeys(change).map((key) => this.#inner.stored(key)));
      return change;
    });
    fetched.catch(() => {});
    const { queries } = this.#shared;
    return this.#tx.defer(this.#inner, CATALOGS + this.#model.name, async (tx, options) => {
      const [change] = await Promise.all([fetched, this.#checkShape(options), queries]);
      return await change.run({ tx, options });
    });
  }
}

limitArguments(CollectionTx.prototype, {
  async: { get: 1, getMany: 1, list: 3, count: 2, insert: 1, put: 1, update: 2, delete: 1 },
  sync: {},
});
