import { type JsonEvent, typedWatch } from '../json/watch.ts';
import { checkOptions, type OptionRules } from '../options/check.ts';
import { watch } from '../watch/watch.ts';
import { checkFields, keyAt, prefixOf } from './address.ts';
import { RECORDS } from './layout.ts';
import type { Model } from './model.ts';
import type { CollectionWatchOptions } from './types.ts';

/** A change of one record. It is like that of a typed view, but `key` has the fields that identify the record. */
export type CollectionEvent<T, Key> =
  JsonEvent<T> extends infer Event
    ? Event extends unknown
      ? Omit<Event, 'key' | 'keyBytes'> & { readonly key: Key }
      : never
    : never;

/** The changes of the records of one partition. It can be iterated once; leaving the loop ends it. */
export interface PartitionWatch<T, Key> extends AsyncIterable<CollectionEvent<T, Key>> {
  /** Resolves with the starting cursor. Every change made after that is delivered. */
  readonly ready: Promise<string>;
}

const watchRules: OptionRules<CollectionWatchOptions> = {
  options: { cursor: 'value', previous: 'boolean', signal: 'value' },
};

export function watchPartition<T, Key>(
  model: Model<T>,
  partition: unknown,
  options: CollectionWatchOptions,
): PartitionWatch<T, Key> {
  checkOptions('a watch of a collection', options, watchRules);
  const fields = checkFields(
    model,
    partition,
    model.partition === undefined ? [] : [model.partition],
    'a partition',
  );
  const [value] = Object.values(fields);
  const prefix = prefixOf(model, fields);
  const typed = typedWatch(watch(model.scope, { ...options, prefix: prefix + RECORDS }), model.codec);
  const events = typed[Symbol.asyncIterator]();
  const keyed: PartitionWatch<T, Key> & AsyncIterator<CollectionEvent<T, Key>, undefined> = {
    ready: typed.ready,
    [Symbol.asyncIterator]: () => keyed,
    async next() {
      const result = await events.next();
      if (result.done) return { done: true, value: undefined };
      const { key, keyBytes: _, ...event } = result.value;
      const id = key.slice(prefix.length + RECORDS.length);
      return {
        done: false,
        value: { ...event, key: keyAt(model, { prefix, id }, value) } as CollectionEvent<T, Key>,
      };
    },
    async return() {
      await events.return?.();
      return { done: true, value: undefined };
    },
  };
  return keyed;
}
