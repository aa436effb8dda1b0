import type { ScanRange } from '../calls/ranges.ts';
import type { InvalidValueError } from '../errors.ts';
import type { IncrementBounds, UpdateOptions } from '../options/update.ts';
import type { WriteOptions } from '../options/write.ts';
import type { CallOptions, IncrementResult } from '../promise-operations.ts';
import type { KeyInfo } from '../values.ts';
import type { StandardSchema } from './schema.ts';

/** The options of `json`. */
export interface JsonOptions<T, Input = T> {
  /** Validates each value that is written or read. Without it, any JSON is taken for a `T`. */
  readonly schema?: StandardSchema<Input, T>;
}

/** A record of a typed view. Its key does not include the view's prefix. */
export interface JsonRecord<T> extends KeyInfo {
  /** The parsed value; with a schema, the schema's output. */
  readonly value: T;
}

/** The options of a write in a typed view. Equal values can differ as JSON text, so there is no `ifValue`. */
export type JsonWriteOptions = Omit<WriteOptions, 'ifValue'>;

/** The options of `update`. */
export interface JsonUpdateOptions extends CallOptions {
  /** Sets the time to live in ms. By default the key keeps its expiry. */
  readonly ttl?: number;
}

/** The options of `increment` in a typed view. */
export type JsonIncrementOptions = CallOptions & UpdateOptions & IncrementBounds;

/** The result of `increment` in a typed view. */
export type JsonIncrementResult = Pick<IncrementResult, 'value' | 'text'>;

/** The result of a write in a typed view. */
export interface JsonWriteResult<T> {
  /** The version that the write produced; 0 if `delete` found no key. */
  readonly version: number;
  /** With the option `previous`: the record before the write, if there was a valid one. */
  readonly previous?: JsonRecord<T>;
  /** Set instead of `previous` if that record was invalid. The write has succeeded. */
  readonly previousError?: InvalidValueError;
}

/** The options of a scan of a typed view. */
export interface JsonScanRange extends ScanRange {
  /** Receives the error of each invalid record, which is skipped but counts towards `limit`. By default the scan throws. */
  readonly onInvalid?: (error: InvalidValueError) => void;
}
