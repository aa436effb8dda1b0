import { EMPTY_BYTES } from '@flotilla/base';
import { Flag, Op, Status } from '@flotilla/wire';
import { Admin } from './admin.ts';
import { type ClientCore, DeleteRange, GetMany, ScanCursor } from './core/index.ts';
import { errorOf, InvalidArgumentError } from './errors.ts';
import {
  type CallOptions,
  checkSignal,
  type IncrementResult,
  levelOf,
  PromisedGet,
  PromisedWrite,
  type ReadOptions,
  recordOf,
  timeoutOf,
  type WriteResult,
  watchSignal,
} from './promise-operations.ts';
import { traced } from './telemetry.ts';
import {
  type Bytes,
  incrementOf,
  type KeyRecord,
  keyOf,
  type RangeOptions,
  rangeOf,
  valueBytes,
  wholeNumber,
} from './values.ts';

export interface WriteOptions extends CallOptions {
  /** Only if the key has this version; 0: only if it is absent. */
  readonly ifVersion?: number;
  readonly ifAbsent?: boolean;
  readonly ifPresent?: boolean;
  /** Only if the key has this value. */
  readonly ifValue?: Bytes;
  /** Time to live, ms. By default the record does not expire. */
  readonly ttl?: number;
}

export interface ScanRange extends RangeOptions, ReadOptions {
  readonly reverse?: boolean;
  readonly limit?: number;
}

export interface DeletedRange {
  readonly deleted: number;
}

/** A connected client, created by `connect`. Close it, or declare it with `await using`. */
export class Db implements AsyncDisposable {
  readonly admin: Admin;
  readonly #core: ClientCore;

  constructor(core: ClientCore) {
    this.#core = core;
    this.admin = new Admin(core);
  }

  /** The number of automatic retries since `connect`. */
  get retries(): number {
    return this.#core.retries;
  }

  /** Sets the value of a key. */
  put(key: Bytes, value: Bytes, options?: WriteOptions): Promise<WriteResult> {
    return traced('put', this.#write<WriteResult>(Op.put, key, value, options));
  }

  /** Appends to the value. An absent key is treated as empty. */
  append(key: Bytes, value: Bytes, options?: WriteOptions): Promise<WriteResult> {
    return traced('append', this.#write<WriteResult>(Op.append, key, value, options));
  }

  /** Deletes a key. Succeeds if the key is absent. */
  delete(key: Bytes, options?: Omit<WriteOptions, 'ttl'>): Promise<WriteResult> {
    return traced('delete', this.#write<WriteResult>(Op.delete, key, EMPTY_BYTES, options));
  }

  /** Adds to a decimal 64-bit integer; an absent key counts as 0. */
  increment(key: Bytes, by: number | bigint = 1, options?: WriteOptions): Promise<IncrementResult> {
    return traced('increment', this.#write<IncrementResult>(Op.increment, key, by, options));
  }

  /** Returns the record of a key, or undefined if it is absent. */
  get(key: Bytes, options?: ReadOptions): Promise<KeyRecord | undefined> {
    const call = new Promise<KeyRecord | undefined>((resolve, reject) => {
      const read = new PromisedGet(this.#core, keyOf(key), typeof key === 'string' ? key : undefined);
      read.resolve = resolve;
      read.reject = reject;
      let timeoutMs: number | undefined;
      if (options !== undefined) {
        checkSignal(options.signal);
        const { level, maxAgeMs } = levelOf(options);
        read.level = level;
        read.maxAgeMs = maxAgeMs;
        timeoutMs = timeoutOf(options);
        read.unwatch = watchSignal(options.signal, read);
      }
      read.deadlineMs = this.#core.deadlineMs(timeoutMs);
      this.#core.submit(read);
      this.#core.sendEarly();
    });
    return traced('get', call);
  }

  /** Returns the records in the order of `keys`. Not a snapshot: each key is read independently. */
  getMany(keys: readonly Bytes[], options: ReadOptions = {}): Promise<(KeyRecord | undefined)[]> {
    const call = new Promise<(KeyRecord | undefined)[]>((resolve, reject) => {
      checkSignal(options.signal);
      const bytes = keys.map(keyOf);
      const deadlineMs = this.#core.deadlineMs(timeoutOf(options));
      let unwatch = (): void => {};
      const all = new GetMany(this.#core, bytes, levelOf(options), deadlineMs, () => {
        unwatch();
        if (all.failure !== undefined) reject(errorOf(all.failure));
        else resolve(recordsOf(all, keys, bytes));
      });
      unwatch = watchSignal(options.signal, all);
      all.start();
    });
    return traced('getMany', call);
  }

  /**
   * Iterates over a range in key order, across all shards. Pages are fetched on demand, each within
   * `timeout`. Leaving the loop ends the scan. Not a snapshot.
   */
  async *scan(options: ScanRange = {}): AsyncGenerator<KeyRecord, void, undefined> {
    checkSignal(options.signal);
    const cursor = new ScanCursor(this.#core, rangeOf(options), {
      ...levelOf(options),
      reverse: options.reverse === true,
      limit: options.limit === undefined ? Number.POSITIVE_INFINITY : wholeNumber(options.limit, 'limit', 0),
      timeoutMs: timeoutOf(options),
    });
    const unwatch = watchSignal(options.signal, cursor);
    try {
      for (;;) {
        const record = cursor.take();
        if (record !== undefined) {
          yield recordOf(record.key.slice(), undefined, record);
          continue;
        }
        if (cursor.failure !== undefined) throw errorOf(cursor.failure);
        if (cursor.isDone) return;
        await new Promise<void>((resolve) => cursor.fill(resolve));
      }
    } finally {
      unwatch();
      cursor.close();
    }
  }

  /**
   * Deletes all keys in a range; an empty prefix matches every key. Not atomic: after an error, part of the
   * range may be deleted, and a retry deletes the rest. `timeout` applies to each step of at most 1,000 keys.
   */
  deleteRange(options: RangeOptions & CallOptions): Promise<DeletedRange> {
    const call = new Promise<DeletedRange>((resolve, reject) => {
      checkSignal(options.signal);
      if (options.prefix === undefined && options.from === undefined && options.to === undefined) {
        throw new InvalidArgumentError(
          "deleteRange needs a prefix, from or to; prefix: '' deletes everything",
        );
      }
      let unwatch = (): void => {};
      const all = new DeleteRange(this.#core, rangeOf(options), timeoutOf(options), () => {
        unwatch();
        if (all.failure !== undefined) reject(errorOf(all.failure));
        else resolve({ deleted: all.deleted });
      });
      unwatch = watchSignal(options.signal, all);
      all.start();
    });
    return traced('deleteRange', call);
  }

  /** Closes all connections. Pending calls fail with `ClosedError`. */
  close(): Promise<void> {
    this.#core.close();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #write<R>(
    op: Op,
    key: Bytes,
    value: Bytes | number | bigint,
    options: WriteOptions | undefined,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      const write = new PromisedWrite(this.#core, op, keyOf(key));
      write.resolve = resolve as (result: never) => void;
      write.reject = reject;
      write.value = op === Op.increment ? incrementOf(value as number | bigint) : valueBytes(value as Bytes);
      const timeoutMs = options === undefined ? undefined : applyWriteOptions(write, options);
      if (options?.signal !== undefined) write.unwatch = watchSignal(options.signal, write);
      write.deadlineMs = this.#core.deadlineMs(timeoutMs);
      this.#core.submit(write);
    });
  }
}

const writeOptions: ReadonlySet<string> = new Set<keyof WriteOptions>([
  'timeout',
  'signal',
  'ttl',
  'ifVersion',
  'ifAbsent',
  'ifPresent',
  'ifValue',
]);

/** A misspelled or undefined condition must not turn into an unconditional write. */
function checkNames(options: WriteOptions): void {
  for (const name in options) {
    if (!writeOptions.has(name)) {
      throw new InvalidArgumentError(`"${name}" is not a write option: use ${[...writeOptions].join(', ')}`);
    }
    if (name.startsWith('if') && options[name as keyof WriteOptions] === undefined) {
      const advice = name === 'ifVersion' ? '; use 0 for a key that must be absent' : '';
      throw new InvalidArgumentError(`${name} is undefined: omit it for an unconditional write${advice}`);
    }
  }
}

/** Sets flags and their fields; returns the timeout. */
function applyWriteOptions(write: PromisedWrite, options: WriteOptions): number | undefined {
  checkNames(options);
  checkSignal(options.signal);
  if (options.ifPresent === true) {
    write.flags |= Flag.ifPresent;
    write.expectation = 'present';
  }
  if (options.ifAbsent === true) {
    write.flags |= Flag.ifAbsent;
    write.expectation = 0;
  }
  if (options.ifValue !== undefined) {
    write.flags |= Flag.ifValue;
    write.expected = valueBytes(options.ifValue, 'an expected value');
    write.expectation = 'value';
  }
  if (options.ifVersion !== undefined) {
    write.flags |= Flag.ifVersion;
    write.version = wholeNumber(options.ifVersion, 'ifVersion', 0);
    write.expectation = write.version;
  }
  if (options.ttl !== undefined) {
    write.flags |= Flag.ttl;
    write.ttl = wholeNumber(options.ttl, 'ttl', 1);
  }
  return timeoutOf(options);
}

function recordsOf(
  all: GetMany,
  keys: readonly Bytes[],
  bytes: readonly Uint8Array[],
): (KeyRecord | undefined)[] {
  return all.results.map((result, at) => {
    if (result?.status !== Status.record) return undefined;
    const name = keys[at];
    return recordOf(bytes[at] as Uint8Array, typeof name === 'string' ? name : undefined, result);
  });
}
