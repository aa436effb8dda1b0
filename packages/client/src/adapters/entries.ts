import type { Bytes } from '../values.ts';
import { CallOrder, type Span } from './call-order.ts';
import type { Connection } from './connection.ts';
import { Cursor } from './cursor.ts';
import { type Encoding, isSmall, Records } from './records.ts';
import { type Change, type Key, mapInSteps, nameOf, rangeUnder, type StoredRange } from './shared.ts';

const KEYS_PER_DELETE = 1_000;

/** A put of a small value. While it waits, later writes of its key replace its change, and gets are answered from that. */
interface CombinedWrite<V> {
  change: Change<V>;
  result: Promise<boolean> | undefined;
}

/** The layer below both adapters: the entries under one prefix, with the calls on each key in order (decision 208). */
export class Entries<V extends Bytes> {
  readonly prefix: string;
  readonly range: StoredRange;
  readonly #connection: Connection;
  readonly #encoding: Encoding<V>;
  #orderOnceUsed: CallOrder<CombinedWrite<V>> | undefined;
  #recordsOnceConnected: Records<V> | undefined;

  constructor(connection: Connection, prefix: string, encoding: Encoding<V>) {
    this.prefix = prefix;
    this.range = rangeUnder(prefix);
    this.#connection = connection;
    this.#encoding = encoding;
  }

  get(key: Key): Promise<V | undefined> {
    const name = nameOf(key);
    const earlier = this.#order.join(name, 0);
    if (earlier?.result === undefined) return this.#order.run(name, false, () => this.#records.get(key));
    const { value } = earlier.change;
    const copy = typeof value === 'object' ? (new Uint8Array(value) as V) : value;
    return earlier.result.then(() => copy);
  }

  getMany(keys: readonly Key[]): Promise<(V | undefined)[]> {
    return this.#order.run(keys.map(nameOf), false, () => this.#records.getMany(keys));
  }

  has(key: Key): Promise<boolean> {
    return this.#order.run(nameOf(key), false, () => this.#records.has(key));
  }

  hasMany(keys: readonly Key[]): Promise<boolean[]> {
    return this.#order.run(keys.map(nameOf), false, () => mapInSteps(keys, (key) => this.#records.has(key)));
  }

  /** Returns false if it was the delete of an absent key. */
  write(change: Change<V>): Promise<boolean> {
    const { key, value } = change;
    if (!isSmall(value)) return this.#writeKeys([change], () => this.#records.write(change));
    const name = nameOf(key);
    const bytes = name.length + (value?.length ?? 0);
    const earlier = this.#order.join(name, bytes);
    if (earlier?.result !== undefined) {
      const result = value !== undefined || earlier.change.value !== undefined;
      earlier.change = change;
      return earlier.result.then(() => result);
    }
    // Only the cluster knows the result of this delete, so no later write may replace it.
    if (value === undefined) return this.#order.run(name, true, () => this.#records.write(change), bytes);
    const write: CombinedWrite<V> = { change, result: undefined };
    const send = (): Promise<boolean> =>
      write.change === change
        ? this.#records.write(change)
        : this.#records.write(write.change).then(() => true);
    write.result = this.#order.run(name, true, send, bytes, write);
    return write.result;
  }

  writeEach(changes: readonly Change<V>[]): Promise<boolean[]> {
    return this.#writeKeys(changes, () => this.#records.writeEach(changes));
  }

  batch(changes: readonly Change<V>[], isAtomic: boolean): Promise<void> {
    return this.#writeKeys(changes, () => this.#records.batch(changes, isAtomic));
  }

  async clear(range: StoredRange): Promise<void> {
    await this.#order.run(spanOf(range), true, () => this.#records.clear(range));
    if (range.from.equals(this.range.from) && range.to.equals(this.range.to))
      await this.#records.collector.collect();
  }

  /** Deletes the first or last entries of a range. */
  clearSome(range: StoredRange, reverse: boolean, limit: number): Promise<void> {
    return this.#order.run(spanOf(range), true, async () => {
      const records = this.#records;
      const options = { reverse, limit, values: false };
      const cursor = new Cursor(Promise.resolve(records), range, options, ({ keyBytes }) =>
        Buffer.from(keyBytes),
      );
      const changes: Change<V>[] = [];
      try {
        for (let key = await cursor.next(); key !== undefined; key = await cursor.next())
          if (changes.push({ key, value: undefined }) === KEYS_PER_DELETE)
            await records.batch(changes.splice(0), false);
        await records.batch(changes, false);
      } finally {
        await cursor.close();
      }
    });
  }

  /** Provides the records for a cursor, once the earlier writes in its range have ended. */
  afterWrites(range: StoredRange): Promise<Records<V>> {
    return this.#order.run(spanOf(range), false, () => Promise.resolve(this.#records));
  }

  /** Runs an action after all earlier calls, and before all later ones. It counts as a write. */
  exclusively<T>(action: (records: Records<V>) => Promise<T>): Promise<T> {
    return this.#order.run(spanOf(this.range), true, () => action(this.#records));
  }

  /** Increases with the first write after `exclusively`. */
  get writeCount(): number {
    return this.#order.writeCount;
  }

  /** Waits for the earlier calls, and collects unused parts. Further calls remain possible. */
  async close(): Promise<void> {
    await this.#orderOnceUsed?.ended(spanOf(this.range));
    await this.#recordsOnceConnected?.collector.close();
  }

  #writeKeys<T>(changes: readonly Change<V>[], action: () => Promise<T>): Promise<T> {
    const names = changes.map(({ key }) => nameOf(key));
    const bytes = changes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    return this.#order.run(names, true, action, bytes);
  }

  /** A pending connection counts as a first write of all keys. */
  get #order(): CallOrder<CombinedWrite<V>> {
    if (this.#orderOnceUsed === undefined) {
      const ended = (): Promise<void> => this.#order.ended(spanOf(this.range));
      this.#orderOnceUsed = new CallOrder((isBusy) => this.#connection.delayDrain(ended, isBusy));
      const { pending } = this.#connection;
      if (pending !== undefined) void this.#orderOnceUsed.run(spanOf(this.range), true, () => pending);
    }
    return this.#orderOnceUsed;
  }

  get #records(): Records<V> {
    this.#recordsOnceConnected ??= new Records(this.#connection.client(), this.prefix, this.#encoding);
    return this.#recordsOnceConnected;
  }
}

function spanOf({ from, to }: StoredRange): Span {
  return { from: nameOf(from), to: nameOf(to) };
}
