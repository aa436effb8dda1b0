import { InvalidValueError } from '../errors.ts';
import { printable } from '../printable.ts';
import type { Bytes } from '../values.ts';
import type { Watch, WatchEvent, WatchOptions } from '../watch/watch.ts';
import type { JsonCodec } from './codec.ts';

/** The options of a watch of a typed view. Without `prefix` and `key`, it watches the whole view. */
export type JsonWatchOptions = Pick<WatchOptions, 'cursor' | 'previous' | 'signal'> & {
  /** Watches the view's keys with this prefix. */
  readonly prefix?: Bytes;
  /** Watches one key. */
  readonly key?: Bytes;
};

/** A change of one key of a typed view. A put of an invalid value has the type `invalid`, and does not end the watch. */
export type JsonEvent<T> = Pick<WatchEvent, 'key' | 'keyBytes' | 'version' | 'previousLost' | 'cursor'> & {
  /** With the option `previous`, the value before the change, if there was a valid one. */
  readonly previous?: T;
  /** Set instead of `previous` if that value was invalid. */
  readonly previousError?: InvalidValueError;
} & (
    | { readonly type: 'put'; readonly value: T }
    | { readonly type: 'delete'; readonly value: undefined }
    | { readonly type: 'invalid'; readonly value: undefined; readonly error: InvalidValueError }
  );

/** The changes of a typed view. It can be iterated once; leaving the loop ends it. */
export interface JsonWatch<T> extends AsyncIterable<JsonEvent<T>> {
  /** Resolves with the starting cursor. Every change made after that is delivered. */
  readonly ready: Promise<string>;
}

async function typedEvent<T>(event: WatchEvent, codec: JsonCodec<T>): Promise<JsonEvent<T>> {
  const { key, keyBytes, version } = event;
  const now = event.value && (await codec.parse(key, event.value, version));
  // An event does not have the version of the previous value.
  const before = event.previous && (await codec.parse(key, event.previous, 0));
  const change =
    now === undefined
      ? ({ type: 'delete', value: undefined } as const)
      : now instanceof InvalidValueError
        ? ({ type: 'invalid', value: undefined, error: now } as const)
        : ({ type: 'put', value: now.value } as const);
  return printable({
    ...change,
    key,
    keyBytes,
    version,
    ...(before instanceof InvalidValueError
      ? { previousError: before }
      : before && { previous: before.value }),
    ...(event.previousLost && { previousLost: true as const }),
    get cursor() {
      return event.cursor;
    },
  });
}

/** Wraps a watch, and decodes its events. It is not a generator, whose `return` could not interrupt a pending `next`. */
export function typedWatch<T>(watch: Watch, codec: JsonCodec<T>): JsonWatch<T> {
  const events = watch[Symbol.asyncIterator]();
  const typed: JsonWatch<T> & AsyncIterator<JsonEvent<T>, undefined> = {
    ready: watch.ready,
    [Symbol.asyncIterator]: () => typed,
    async next() {
      const { done, value } = await events.next();
      return done ? { done, value: undefined } : { done: false, value: await typedEvent(value, codec) };
    },
    async return() {
      await events.return?.();
      return { done: true, value: undefined };
    },
  };
  return typed;
}
