import { type AbstractDatabaseOptions, AbstractLevel } from 'abstract-level';
import type { Db } from '../db.ts';
import { type IteratorOptions, LevelIterator } from './level-iterator.ts';
import { LevelKeys, type LevelRange } from './level-keys.ts';
import { checkClient, mapInSteps } from './shared.ts';

/** The entry point `flotilla/level`. abstract-level checks and encodes arguments, and then calls the protected methods. */

/** The options of {@link FlotillaLevel}. */
export interface FlotillaLevelOptions<K, V> extends AbstractDatabaseOptions<K, V> {
  /**
   * By default, a batch is a transaction of at most 10,000 writes and 2 MiB. If this is false, a batch can have any
   * size, but other calls can see a part of it, and a part may remain after an error.
   */
  readonly atomicBatches?: boolean;
}

type Operation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

const MANIFEST = { encodings: { view: true }, permanence: true, has: true, implicitSnapshots: false };
const KEYS_PER_DELETE = 1_000;

/** An abstract-level database that keeps its entries under `level/LOCATION/`. It never closes the client. */
export class FlotillaLevel<K = string, V = string> extends AbstractLevel<Uint8Array, K, V> {
  /** The name of the database. All instances with this name share their entries. */
  readonly location: string;
  readonly #db: Db;
  readonly #keys: LevelKeys;
  readonly #hasAtomicBatches: boolean;

  constructor(db: Db, location: string, options?: FlotillaLevelOptions<K, V>) {
    // The package accepts any version of its peer (decision 152). Version 3 added `has`.
    if (!('has' in AbstractLevel.prototype))
      throw new TypeError('FlotillaLevel needs abstract-level 3: run npm install abstract-level@3');
    checkClient('FlotillaLevel', db);
    if (typeof location !== 'string' || location === '')
      throw new TypeError("FlotillaLevel needs the name of a database: use new FlotillaLevel(db, 'name')");
    super(MANIFEST, options);
    this.location = location;
    this.#db = db;
    this.#keys = new LevelKeys(location);
    this.#hasAtomicBatches = options?.atomicBatches !== false;
  }

  protected async _get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return (await this.#db.get(this.#keys.stored(key)))?.value;
  }

  protected async _getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const records = await this.#db.getMany(keys.map((key) => this.#keys.stored(key)));
    return records.map((record) => record?.value);
  }

  protected _has(key: Uint8Array): Promise<boolean> {
    return this.#db.exists(this.#keys.stored(key));
  }

  protected _hasMany(keys: readonly Uint8Array[]): Promise<boolean[]> {
    return mapInSteps(keys, (key) => this._has(key));
  }

  protected async _put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.#db.put(this.#keys.stored(key), value);
  }

  protected async _del(key: Uint8Array): Promise<void> {
    await this.#db.delete(this.#keys.stored(key));
  }

  protected async _batch(operations: readonly Operation[]): Promise<void> {
    const writes = operations.map((operation) => {
      const key = this.#keys.stored(operation.key);
      return operation.type === 'put'
        ? ({ type: 'put', key, value: operation.value } as const)
        : ({ type: 'delete', key } as const);
    });
    if (this.#hasAtomicBatches) return await this.#db.atomic({ writes });
    // Only the last write of each key counts.
    const last = [
      ...new Map(writes.map((write) => [Buffer.from(write.key).toString('latin1'), write])).values(),
    ];
    await this.#db.putMany(
      last.filter((write) => write.type === 'put').map(({ key, value }) => [key, value]),
    );
    await this.#db.deleteMany(last.filter(({ type }) => type === 'delete').map(({ key }) => key));
  }

  protected async _clear(options: LevelRange): Promise<void> {
    const { reverse, limit } = options;
    const range = this.#keys.range(options);
    if (range === undefined) return;
    if (limit < 0) {
      await this.#db.deleteRange(range);
      return;
    }
    const keys: Uint8Array[] = [];
    for await (const { keyBytes } of this.#db.keys({ ...range, reverse, limit }))
      if (keys.push(keyBytes) === KEYS_PER_DELETE) await this.#db.deleteMany(keys.splice(0));
    await this.#db.deleteMany(keys);
  }

  protected _iterator(options: IteratorOptions): object {
    return new LevelIterator(this, this.#db, this.#keys, options);
  }
}
