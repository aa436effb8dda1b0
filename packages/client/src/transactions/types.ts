import type { Scan } from '../calls/scan.ts';
import type { IncrementBounds, UpdateOptions } from '../options/update.ts';
import type { WriteOptions } from '../options/write.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { Bytes, ColdRecord, KeyInfo, KeyRecord, RangeOptions } from '../values.ts';

/** A condition of a transaction. A version of 0 means that the key is absent. */
export type Check = { readonly key: Bytes } & (
  | { readonly version: number }
  | { readonly createVersion: number }
  | { readonly value: Bytes }
);

/** A write of `atomic`. `ttl` is in ms, and `by` is 1 by default. */
export type Write =
  | { readonly type: 'put'; readonly key: Bytes; readonly value: Bytes; readonly ttl?: number }
  | { readonly type: 'delete'; readonly key: Bytes }
  | ({ readonly type: 'append'; readonly key: Bytes; readonly value: Bytes } & UpdateOptions)
  | ({ readonly type: 'increment'; readonly key: Bytes; readonly by?: number | bigint } & UpdateOptions &
      IncrementBounds);

/** The argument of `atomic`. */
export interface AtomicRequest {
  /** Conditions that must all hold. */
  readonly checks?: readonly Check[];
  /** Applied together, or not at all. */
  readonly writes: readonly Write[];
}

/** The options of `settle`. */
export interface SettleOptions extends CallOptions {
  /** How long the cluster remembers the request ID, in ms; at least one hour. By default the ID never expires. */
  readonly requestTtl?: number;
}

/** The options with which a commit returns a {@link CommitResult}. At least one of `applyOnce` and `results` is required. */
export type CommitOptions = SettleOptions & {
  /** Of all commits with this option and the same `requestId`, at most one is applied. The timeout is then at most 10 minutes. */
  readonly applyOnce?: true;
  /** Identifies the commit among those of all processes. It needs `applyOnce`. */
  readonly requestId?: string;
  /** Returns the results of the increments, at most 100. Such increments do not share their locks between groups. */
  readonly results?: boolean;
} & (
    | { readonly applyOnce: true; readonly requestId: string }
    | { readonly applyOnce?: never; readonly requestId?: never; readonly results: boolean }
  );

/** The result of an increment in a transaction. */
export interface IncrementedValue {
  /** The key of the increment. */
  readonly key: string;
  /** The value after this increment. Beyond 2^53, reading it throws `OverflowError`: use `text`. */
  readonly value: number;
  /** The exact value in decimal. */
  readonly text: string;
}

/** The result of a commit with {@link CommitOptions}. */
export interface CommitResult {
  /** An earlier call with the same `requestId` was applied, and this one changed nothing. */
  readonly repeated: boolean;
  /** With `results: true`, one for each increment, in order. Empty otherwise, and if `repeated` is true. */
  readonly increments: readonly IncrementedValue[];
}

/** The result of `transaction` with {@link CommitOptions}. `value` is what the body returned, unless the call is a repeat. */
export type TransactionResult<T> = CommitResult &
  ({ readonly repeated: false; readonly value: T } | { readonly repeated: true; readonly value?: undefined });

/** The options of a put in a transaction. */
export interface TxPutOptions extends Pick<WriteOptions, 'ttl' | 'keepTtl'> {
  /**
   * A Unix time in ms. The key expires at exactly this time if `ttl` ends within one second of it by the cluster's clock.
   */
  readonly alignTo?: number;
}

/** The range of a scan in a transaction. */
export type TxRange = RangeOptions & { readonly limit?: number; readonly reverse?: boolean };

/**
 * A running transaction. Reads are repeatable and see the transaction's own writes, as records of version 0. Writes
 * are buffered until the commit.
 */
export interface Tx {
  /** Returns the record of a key, or undefined if it is absent. */
  get(key: Bytes): Promise<KeyRecord | undefined>;
  /** Returns the records in the order of `keys`. */
  getMany(keys: readonly Bytes[]): Promise<(KeyRecord | undefined)[]>;
  /** Like `getMany`, but does not fetch cold values, except one that the transaction has incremented or appended to. */
  peekMany(keys: readonly Bytes[]): Promise<(KeyRecord | ColdRecord | undefined)[]>;
  /** Iterates over a range in key order. */
  scan(range: TxRange): Scan<KeyRecord>;
  /** Like `scan`, without reading the values. `after` skips all keys up to and including that one. */
  keys(range: TxRange & { readonly after?: Bytes }): Scan<KeyInfo>;
  /** Sets the value of a key. `keepTtl` keeps the expiry of a key that the transaction has read or written. */
  put(key: Bytes, value: Bytes, options?: TxPutOptions): void;
  /** Deletes a key. */
  delete(key: Bytes): void;
  /**
   * Adds `by` (default: 1) to a decimal 64-bit integer at the commit. It does not read the key, so it causes no conflict.
   * A result outside `min` and `max` fails the whole transaction with `OutOfRangeError`.
   */
  increment(key: Bytes, by?: number | bigint, options?: UpdateOptions & IncrementBounds): void;
  /** Appends to the value of a key at the commit. It does not read the key, so it causes no conflict. */
  append(key: Bytes, value: Bytes, options?: UpdateOptions): void;
  /** Adds a condition. The commit fails with `ConflictError` unless it holds for the stored record. */
  check(check: Check): void;
}

/**
 * A transaction from `begin`, which the caller ends. Disposing of it rolls it back. With {@link CommitOptions}, its
 * `Result` is {@link CommitResult}.
 */
export interface OpenTx<Result = void> extends Tx, AsyncDisposable {
  /** Applies the writes. Throws `ConflictError` if a check fails or anything that was read has changed. */
  commit(): Promise<Result>;
  /** Discards the writes. */
  rollback(): Promise<void>;
}
