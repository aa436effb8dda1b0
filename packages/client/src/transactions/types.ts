import type { WriteOptions } from '../options/write.ts';
import type { Bytes, KeyRecord, RangeOptions } from '../values.ts';

/** A condition of a transaction. A version of 0 means that the key is absent. */
export type Check = { readonly key: Bytes } & (
  | { readonly version: number }
  | { readonly createVersion: number }
  | { readonly value: Bytes }
);

export type Write =
  | { readonly type: 'put'; readonly key: Bytes; readonly value: Bytes; readonly ttl?: number }
  | { readonly type: 'delete'; readonly key: Bytes };

export interface AtomicRequest {
  readonly checks?: readonly Check[];
  readonly writes: readonly Write[];
}

export type TxRange = RangeOptions & { readonly limit?: number; readonly reverse?: boolean };

/** Reads are repeatable and see the transaction's own writes, as records of version 0. Writes wait for the commit. */
export interface Tx {
  get(key: Bytes): Promise<KeyRecord | undefined>;
  getMany(keys: readonly Bytes[]): Promise<(KeyRecord | undefined)[]>;
  scan(range: TxRange): AsyncIterable<KeyRecord>;
  /** `keepTtl` keeps the expiry of a key that the transaction has read or written. */
  put(key: Bytes, value: Bytes, options?: Pick<WriteOptions, 'ttl' | 'keepTtl'>): void;
  delete(key: Bytes): void;
  /** The commit fails with `ConflictError` unless this holds for the stored record. */
  check(check: Check): void;
}

/** A transaction that its caller ends. Disposing of it rolls it back. */
export interface OpenTx extends Tx, AsyncDisposable {
  /** Throws `ConflictError` if a check fails or anything that was read has changed. */
  commit(): Promise<void>;
  rollback(): Promise<void>;
}
