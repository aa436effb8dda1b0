import { copyOutOfFrame } from '@flotilla/transport';
import { FilterKind, type WatchFilter } from '@flotilla/wire';
import type { Scope } from '../calls/scope.ts';
import { type StreamEvent, WatchStream } from '../core/index.ts';
import { errorOf, InvalidArgumentError } from '../errors.ts';
import type { KeySpace } from '../key-space.ts';
import { adviceByName, checkOptions, type OptionRules, typeName } from '../options/check.ts';
import { prefixAdvice } from '../options/rules.ts';
import { printable } from '../printable.ts';
import { checkSignal, watchSignal } from '../promise-operations.ts';
import { rejection } from '../rejection.ts';
import { type Bytes, jsonOf, textOf } from '../values.ts';

/** The options of `watch`: either a `prefix` or a `key`. The empty prefix matches every key. */
export type WatchOptions = ({ readonly prefix: Bytes } | { readonly key: Bytes }) & {
  /** Resumes after this cursor, which must come from a watch of the same key or prefix. */
  readonly cursor?: string | undefined;
  /** Each event also has the value that it replaced or deleted. A cursor resumes only a watch with the same setting. */
  readonly previous?: boolean | undefined;
  /** Ends the watch with an `AbortedError`. */
  readonly signal?: AbortSignal;
};

const watchRules: OptionRules<WatchOptions> = {
  options: {
    prefix: 'value',
    key: 'value',
    cursor: 'value',
    previous: 'boolean',
    signal: 'value',
  },
  advice: adviceByName({
    ...prefixAdvice,
    'use "cursor" to resume a watch': 'since after version revision startRevision resumeAfter',
  }),
  suggest: () => 'use { prefix } or { key }',
};

/** A change of one key. A `put` has the new `value`, with `text()` and `json()` as on a record. For a `delete`, they return undefined. */
export type WatchEvent = {
  /** The key as text. For a key that is not UTF-8 use `keyBytes`. */
  readonly key: string;
  /** The exact key. */
  readonly keyBytes: Uint8Array;
  /** For a put, the version of the record. Increases with each change of the key. */
  readonly version: number;
  /** With the option `previous`, the value before the change. Absent if the change created the key. */
  readonly previous?: Uint8Array;
  /** Set instead of `previous` if that value was cold, and is missing or corrupt in the object store. */
  readonly previousLost?: true;
  /** Resumes the watch after this event. It is computed when it is read. */
  readonly cursor: string;
} & (
  | { readonly type: 'put'; readonly value: Uint8Array; text(): string; json<T = unknown>(): T }
  | { readonly type: 'delete'; readonly value: undefined; text(): undefined; json<_T = unknown>(): undefined }
);

/** The changes of a key or prefix. It can be iterated once; leaving the loop ends it. */
export interface Watch extends AsyncIterable<WatchEvent> {
  /** Resolves with the starting cursor. Every change made after that is delivered. */
  readonly ready: Promise<string>;
}

/** A watch whose events can be taken without waiting. Its signal ends it. */
export interface PolledWatch extends Watch {
  /** Every change before this monotonic time has arrived. It advances about every 10 s while all shards respond. */
  readonly confirmedAtMs: number;
  /** Returns the next event that has arrived. Throws if there is none and the watch has failed. */
  take(): WatchEvent | undefined;
  /** After `take` has returned undefined, resolves when another call may have a result. */
  changed(): Promise<void>;
}

export function prefixFilter(keys: KeySpace, prefix: Bytes): WatchFilter {
  // Copied, because the watch outlives the call.
  return { kind: FilterKind.prefix, key: Uint8Array.from(keys.range({ prefix }).prefix ?? []) };
}

function filterOf(
  keys: KeySpace,
  { prefix, key }: { readonly prefix?: Bytes; readonly key?: Bytes },
): WatchFilter {
  if (key === undefined && prefix !== undefined) return prefixFilter(keys, prefix);
  if (key !== undefined && prefix === undefined)
    return { kind: FilterKind.key, key: Uint8Array.from(keys.stored(key)) };
  throw new InvalidArgumentError("a watch needs either a key or a prefix; prefix: '' watches everything");
}

/** Returns the next event, with the key that the user sees. Borrowed values are shared with other watches. */
export function takeVisible(stream: WatchStream, keys: KeySpace, borrows = false): StreamEvent | undefined {
  for (let event = stream.take(); event !== undefined; event = stream.take()) {
    const key = keys.visible(event.key);
    // A key that equals the namespace is not part of it.
    if (key.length === 0) continue;
    const { revision, createVersion, shard, cursor } = event;
    const value = borrows ? event.value : copyOutOfFrame(event.value);
    const previous = borrows ? event.previous : event.previous && copyOutOfFrame(event.previous);
    return { revision, createVersion, key: key.slice(), value, previous, shard, cursor };
  }
  return undefined;
}

/**
 * The methods of an event. They are not enumerable, so that it remains plain data for comparisons and
 * `structuredClone`.
 */
const eventMethods: PropertyDescriptorMap = {
  text: {
    value(this: WatchEvent) {
      return this.value && textOf(this.value);
    },
  },
  json: {
    value(this: WatchEvent) {
      return this.value && jsonOf(this.key, this.value);
    },
  },
};

function eventOf(
  { key, value, previous, revision, createVersion, cursor }: StreamEvent,
  wantsPrevious: boolean,
): WatchEvent {
  // Every change except a creation has a previous value.
  const isLost = wantsPrevious && previous === undefined && createVersion !== revision;
  const event = {
    ...(createVersion === 0 ? { type: 'delete', value: undefined } : { type: 'put', value }),
    key: textOf(key),
    keyBytes: key,
    version: revision,
    ...(previous === undefined ? {} : { previous }),
    ...(isLost ? { previousLost: true } : {}),
    get cursor() {
      return cursor();
    },
  };
  return printable(Object.defineProperties(event, eventMethods)) as WatchEvent;
}

/**
 * The iterator of a watch. It is not a generator, whose `return` could neither interrupt a pending `next` nor clean
 * up before the first one.
 */
class Watcher implements PolledWatch, AsyncIterator<WatchEvent, undefined> {
  readonly ready: Promise<string>;
  readonly #keys: KeySpace;
  readonly #wantsPrevious: boolean;
  readonly #isPolled: boolean;
  readonly #stream: WatchStream;
  readonly #waiters: (() => void)[] = [];
  #isDone = false;

  constructor(
    { core, keys }: Scope,
    filter: WatchFilter,
    { cursor, signal }: WatchOptions,
    bufferBytes?: number,
  ) {
    const { promise, resolve: resolveReady } = Promise.withResolvers<string>();
    this.ready = promise.catch((error) => {
      // The caller may only iterate, which reports the same failure. An earlier handler would hide the caller's stack.
      this.ready.catch(() => {});
      throw error;
    });
    this.#keys = keys;
    this.#isPolled = bufferBytes !== undefined;
    this.#wantsPrevious = filter.previous === true;
    this.#stream = new WatchStream(core, { filter, cursor, bufferBytes, requestBytes: bufferBytes }, () => {
      const { startCursor, failure } = this.#stream;
      if (failure !== undefined) unwatch();
      if (startCursor !== undefined) resolveReady(startCursor);
      else if (failure !== undefined) resolveReady(rejection(errorOf(failure)));
      for (const wake of this.#waiters.splice(0)) wake();
    });
    const unwatch = watchSignal(signal, this.#stream);
    this.#stream.start();
  }

  get confirmedAtMs(): number {
    return this.#stream.confirmedAtMs;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  take(): WatchEvent | undefined {
    const event = takeVisible(this.#stream, this.#keys, this.#isPolled);
    if (event !== undefined) return eventOf(event, this.#wantsPrevious);
    const { failure } = this.#stream;
    if (failure === undefined) return undefined;
    this.#isDone = true;
    throw errorOf(failure);
  }

  changed(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  async next(): Promise<IteratorResult<WatchEvent, undefined>> {
    while (!this.#isDone) {
      const value = this.take();
      if (value !== undefined) return { done: false, value };
      await this.changed();
    }
    return { done: true, value: undefined };
  }

  return(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.#isDone = true;
    this.#stream.giveUp('aborted', 'the watch was ended by its consumer');
    return Promise.resolve({ done: true, value: undefined });
  }
}

export function watch(scope: Scope, options: WatchOptions, bufferBytes?: number): PolledWatch {
  checkOptions('a watch', options, watchRules);
  checkSignal(options.signal);
  if (options.cursor !== undefined && typeof options.cursor !== 'string') {
    throw new InvalidArgumentError(`a cursor must be a string from a watch, not ${typeName(options.cursor)}`);
  }
  const filter = { ...filterOf(scope.keys, options), previous: options.previous === true };
  return new Watcher(scope, filter, options, bufferBytes);
}
