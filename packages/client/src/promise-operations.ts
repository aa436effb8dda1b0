import { copyOutOfFrame } from '@flotilla/transport';
import { Op, ReadLevel, type Result, Status, TransactionFailure } from '@flotilla/wire';
import {
  type ClientCore,
  type ClientFailure,
  type FailureCode,
  ReadOperation,
  WriteOperation,
} from './core/index.ts';
import { withCount } from './counts.ts';
import { ConflictError, type Expectation, errorOf, InvalidArgumentError, ProtocolError } from './errors.ts';
import type { KeySpace } from './key-space.ts';
import { printable } from './printable.ts';
import { rejection } from './rejection.ts';
import { updateError } from './update-errors.ts';
import { type Bytes, type ColdRecord, KeyRecord, textOf, wholeNumber } from './values.ts';

/**
 * The consistency level of a read.
 *
 * - `linearizable`: the latest acknowledged value, from the leader.
 * - `follower`: the same value from the nearest replica, which first asks the leader how far to catch up.
 * - `stale`: a value that was current at most `maxAge` ago, from the nearest replica that is recent enough.
 */
export type ReadName = 'linearizable' | 'follower' | 'stale';

/** The options that calls have in common. */
export interface CallOptions {
  /** Aborts the call. A write that was sent may still be applied: see the error's `outcome`. */
  readonly signal?: AbortSignal;
  /** The timeout in ms, including retries. Default: the `timeout` of `connect`. */
  readonly timeout?: number;
}

/** The options of a read. */
export interface ReadOptions extends CallOptions {
  /** The consistency level. Default: `linearizable`. */
  readonly read?: ReadName;
  /** With `read: 'stale'`: the maximum age of the result in ms. Default: 5,000. */
  readonly maxAge?: number;
}

const STALE_MS = 5_000;

export function levelOf(options: ReadOptions): { readonly level: ReadLevel; readonly maxAgeMs: number } {
  const { read = 'linearizable', maxAge } = options;
  if (maxAge !== undefined && read !== 'stale') {
    throw new InvalidArgumentError(`maxAge requires read: 'stale', not '${read}'`);
  }
  switch (read) {
    case 'linearizable':
      return { level: ReadLevel.linearizable, maxAgeMs: 0 };
    case 'follower':
      return { level: ReadLevel.follower, maxAgeMs: 0 };
    case 'stale':
      return {
        level: ReadLevel.stale,
        maxAgeMs: Math.min(wholeNumber(maxAge ?? STALE_MS, 'maxAge', 0), 0xffff_ffff),
      };
    default:
      throw new InvalidArgumentError(`read must be linearizable, follower or stale, not ${String(read)}`);
  }
}

export function timeoutOf(options: CallOptions): number | undefined {
  return options.timeout === undefined ? undefined : wholeNumber(options.timeout, 'timeout', 1);
}

/** Returns only the options that every call accepts. */
export function limitsOf({ timeout, signal }: CallOptions): CallOptions {
  return { timeout, signal } satisfies Record<keyof CallOptions, unknown> as CallOptions;
}

interface Cancellable {
  giveUp(code: FailureCode, message: string, cause?: unknown): void;
}

const ABORTED = 'the call was aborted by its signal';

/** Throws if the signal is already aborted, so that no work starts. */
export function checkSignal(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw errorOf(abortFailure(signal.reason));
}

function abortFailure(cause: unknown): ClientFailure {
  return { code: 'aborted', message: ABORTED, retry: 'never', outcome: 'not-applied', details: {}, cause };
}

/** Cancels `work` when the signal fires. Returns a function that removes the listener. */
export function watchSignal(signal: AbortSignal | undefined, work: Cancellable): () => void {
  if (signal === undefined) return noop;
  const onAbort = (): void => work.giveUp('aborted', ABORTED, signal.reason);
  signal.addEventListener('abort', onAbort, { once: true });
  return () => signal.removeEventListener('abort', onAbort);
}

function noop(): void {}

/** Starts work of several operations, and resolves with it unless it fails. */
export function runToEnd<
  Work extends Cancellable & { readonly failure: ClientFailure | undefined; start(): void },
>(signal: AbortSignal | undefined, create: (done: () => void) => Work): Promise<Work> {
  return new Promise((resolve) => {
    checkSignal(signal);
    const work = create(() => {
      unwatch();
      resolve(work.failure === undefined ? work : rejection(errorOf(work.failure)));
    });
    const unwatch = watchSignal(signal, work);
    work.start();
  });
}

/** The result of `increment`. */
export interface IncrementResult extends WriteResult {
  /** The new value. Beyond 2^53, reading it throws `OverflowError`: use `text`. */
  readonly value: number;
  /** The exact new value in decimal. */
  readonly text: string;
}

/** The result of a write. */
export interface WriteResult {
  /** The version that the write produced; 0 if `delete` found no key. */
  readonly version: number;
  /** With the option `previous`: the record before the write, or undefined if there was none. */
  readonly previous?: KeyRecord | undefined;
}

function unexpectedStatus(result: Result | undefined): ProtocolError {
  return new ProtocolError(
    `a store returned unexpected status ${result?.status}: upgrade the older of client and store`,
  );
}

export class PromisedWrite extends WriteOperation implements Cancellable {
  resolve!: (result: never) => void;
  /** The condition to report in a `ConflictError`. */
  expectation: Expectation = 'value';
  unwatch: () => void = noop;
  /** Whether a drain waits for it. */
  isAwaited = false;
  pausesTimeout = false;
  readonly #core: ClientCore;
  readonly #keys: KeySpace;

  constructor(core: ClientCore, keys: KeySpace, op: Op, key: Bytes) {
    super();
    this.#core = core;
    this.#keys = keys;
    this.op = op;
    this.key = keys.stored(key);
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    this.#core.giveUp(this, code, message, cause);
  }

  override waitsForTransfers(): boolean {
    return this.pausesTimeout;
  }

  settled(): void {
    this.unwatch();
    if (this.isAwaited) this.#core.work.end();
    const { result } = this;
    if (result?.status === Status.ok) {
      if (this.op === Op.increment) this.#resolveNumber(result.version, result.value);
      else this.resolve({ version: result.version } as never);
    } else {
      this.resolve(rejection(this.#error(result)) as never);
    }
  }

  #resolveNumber(version: number, value: Uint8Array): void {
    const result: IncrementResult = withCount({ version }, textOf(value));
    this.resolve(result as never);
  }

  #error(result: Result | undefined): Error {
    if (this.failure !== undefined) return errorOf(this.failure);
    const key = textOf(this.#keys.visible(this.key));
    switch (result?.status) {
      case Status.conflict:
        return new ConflictError(key, this.expectation, result.version);
      case Status.notANumber:
        return updateError(TransactionFailure.notANumber, key, this.value);
      case Status.overflow:
        return updateError(TransactionFailure.overflow, key, this.value);
      case Status.outOfRange:
        return updateError(TransactionFailure.outOfRange, key, this.value, result.current);
      case Status.tooLarge:
        return updateError(TransactionFailure.valueTooLarge, key, this.value);
      default:
        return unexpectedStatus(result);
    }
  }
}

export class PromisedGet extends ReadOperation implements Cancellable {
  resolve!: (record: KeyRecord | ColdRecord | undefined | PromiseLike<never>) => void;
  unwatch: () => void = noop;
  /** Whether a drain waits for it. */
  isAwaited = false;
  pausesTimeout = false;
  /** The original key, if the caller passed a string. */
  readonly #name: string | undefined;
  readonly #core: ClientCore;
  readonly #keys: KeySpace;

  constructor(core: ClientCore, keys: KeySpace, key: Bytes) {
    super();
    this.#core = core;
    this.#keys = keys;
    this.key = keys.stored(key);
    this.#name = typeof key === 'string' ? key : undefined;
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    this.#core.giveUp(this, code, message, cause);
  }

  override waitsForTransfers(): boolean {
    return this.pausesTimeout;
  }

  settled(): void {
    this.unwatch();
    if (this.isAwaited) this.#core.work.end();
    const { result } = this;
    if (this.failure !== undefined) this.resolve(rejection(errorOf(this.failure)));
    else if (result?.status === Status.absent) this.resolve(undefined);
    else if (result?.status === Status.record)
      this.resolve(recordOf(this.#keys.visible(this.key), this.#name, result));
    else if (result?.status === Status.coldRecord)
      this.resolve(coldRecordOf(this.#keys.visible(this.key), this.#name, result));
    else this.resolve(rejection(unexpectedStatus(result)));
  }
}

export function coldRecordOf(
  keyBytes: Uint8Array,
  name: string | undefined,
  { version, createVersion, size }: Pick<ColdRecord, 'version' | 'createVersion' | 'size'>,
): ColdRecord {
  return printable({
    key: name ?? textOf(keyBytes),
    keyBytes,
    value: undefined,
    size,
    version,
    createVersion,
  });
}

/**
 * A snapshot has version 0 for a write that was not yet installed. As a condition, that would mean an absent key. The write
 * follows its intent, so the key never has version 1 afterwards.
 */
export function visibleVersion(version: number): number {
  return version === 0 ? 1 : version;
}

/** Copies the value, because the core returns a view of the whole frame. */
export function recordOf(
  key: Uint8Array,
  name: string | undefined,
  read: { readonly value: Uint8Array; readonly version: number; readonly createVersion: number },
): KeyRecord {
  return new KeyRecord(
    name ?? textOf(key),
    key,
    copyOutOfFrame(read.value),
    visibleVersion(read.version),
    visibleVersion(read.createVersion),
  );
}
