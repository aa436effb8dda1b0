import { asScan, type Scan } from '../calls/scan.ts';
import type { Scope } from '../calls/scope.ts';
import { InvalidArgumentError } from '../errors.ts';
import { limitArguments, typeName } from '../options/check.ts';
import type { CallOptions } from '../promise-operations.ts';
import { Snapshot, type SnapshotRange } from '../snapshots/snapshot.ts';
import type { Bytes, KeyInfo } from '../values.ts';
import type { JsonCodec } from './codec.ts';
import { typedRecord, typedScan } from './reads.ts';
import type { JsonRecord, JsonScanRange } from './types.ts';

/** The options of a scan of a typed view in a snapshot. */
export type JsonSnapshotRange = Omit<JsonScanRange, 'read' | 'maxAge'>;

/** The keys of a typed view at the instant of a snapshot. Created by `view.at`. It can be read until the snapshot is closed. */
export class JsonSnapshot<T> {
  readonly #raw: Snapshot;
  readonly #scope: Scope;
  readonly #codec: JsonCodec<T>;

  /** @internal */
  constructor(snapshot: Snapshot, scope: Scope, codec: JsonCodec<T>) {
    if (!(snapshot instanceof Snapshot))
      throw new InvalidArgumentError(
        `at() needs a snapshot, not ${typeName(snapshot)}: pass the result of await db.snapshot({ prefix })`,
      );
    this.#raw = snapshot.within(scope);
    this.#scope = scope;
    this.#codec = codec;
  }

  /** Returns the record of a key, or undefined if it was absent. */
  async get(key: Bytes, options?: CallOptions): Promise<JsonRecord<T> | undefined> {
    return await typedRecord(this.#codec, await this.#raw.get(key, options));
  }

  /** Returns the records in the order of `keys`. */
  async getMany(keys: Iterable<Bytes>, options?: CallOptions): Promise<(JsonRecord<T> | undefined)[]> {
    const records = await this.#raw.getMany(keys, options);
    return await Promise.all(records.map((record) => typedRecord(this.#codec, record)));
  }

  /** Iterates over a range in key order; by default, over the whole view. */
  scan(options: JsonSnapshotRange = {}): Scan<JsonRecord<T>> {
    const records = typedScan(this.#codec, options, (range) => this.#raw.scan(range));
    return asScan(records, this.#scope.core);
  }

  /** Like `scan`, without reading or validating the values. */
  keys(options?: SnapshotRange): Scan<KeyInfo> {
    return this.#raw.keys(options);
  }

  /** Counts the keys in a range, including those with invalid values; by default, in the whole view. */
  count(options?: SnapshotRange): Promise<number> {
    return this.#raw.count(options);
  }
}

limitArguments(JsonSnapshot.prototype, {
  async: { get: 2, getMany: 2, count: 1 },
  sync: { scan: 1, keys: 1 },
});
