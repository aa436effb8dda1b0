import type { Db } from '../db.ts';
import { checkClient, mapInSteps, prefixOf } from './shared.ts';

/**
 * The entry point `flotilla/keyv`. It implements the interface of Keyv 5, which Keyv 6 also accepts. Keyv 6 leaves
 * namespaces to an adapter only if it has all of these methods.
 */

const SHARED_CODE = 'FLOTILLA_SHARED_ADAPTER';
const SHARED_MESSAGE =
  "several Keyv instances use one KeyvFlotilla, so they can read and overwrite each other's entries, and clear() is " +
  'refused: create a new KeyvFlotilla(db) for each, and add error listeners to Keyv instead of the adapter';

/**
 * A storage adapter for Keyv 5 and 6, which keeps its entries under `keyv/NAMESPACE/`. Each Keyv instance needs its own
 * adapter. It never closes the client.
 */
export class KeyvFlotilla {
  /** Keyv 5 provides `iterator` only for the dialects that it knows. */
  readonly opts: Readonly<Record<string, string>> = { dialect: 'etcd' };
  /** Set by Keyv. */
  namespace: string | undefined = undefined;
  readonly #db: Db;
  #instances = 0;

  constructor(db: Db) {
    checkClient('KeyvFlotilla', db);
    this.#db = db;
  }

  /** For Keyv only. The adapter emits no events, but each instance subscribes once, which reveals a shared adapter. */
  on(_event: string, _listener: unknown): this {
    // This cannot be an error, because the test suite of Keyv writes through a shared adapter.
    if (++this.#instances === 2)
      process.emitWarning(SHARED_MESSAGE, { type: 'FlotillaWarning', code: SHARED_CODE });
    return this;
  }

  get #prefix(): string {
    return prefixOf('keyv', this.namespace ?? '');
  }

  async get(key: string): Promise<string | undefined> {
    return (await this.#db.get(this.#prefix + key))?.text();
  }

  async getMany(keys: readonly string[]): Promise<(string | undefined)[]> {
    const prefix = this.#prefix;
    const records = await this.#db.getMany(keys.map((key) => prefix + key));
    return records.map((record) => record?.text());
  }

  async has(key: string): Promise<boolean> {
    return await this.#db.exists(this.#prefix + key);
  }

  async hasMany(keys: readonly string[]): Promise<boolean[]> {
    return await mapInSteps(keys, (key) => this.has(key));
  }

  /** `ttl` is in milliseconds. 0 means no expiry, and an entry with a negative one has already expired. */
  async set(key: string, value: string, ttl?: number): Promise<boolean> {
    if (typeof value !== 'string')
      throw new TypeError('KeyvFlotilla stores only text: give Keyv a serializer that returns a string');
    const ms = Math.ceil(ttl ?? 0);
    const isPermanent = !ttl || ms > Number.MAX_SAFE_INTEGER;
    if (!isPermanent && ms <= 0) await this.delete(key);
    else await this.#db.put(this.#prefix + key, value, isPermanent ? {} : { ttl: ms });
    return true;
  }

  async setMany(entries: readonly { key: string; value: string; ttl?: number }[]): Promise<boolean[]> {
    // Concurrent writes of one key could apply in any order.
    const last = new Map(entries.map((entry) => [entry.key, entry]));
    await mapInSteps([...last.values()], ({ key, value, ttl }) => this.set(key, value, ttl));
    return entries.map(() => true);
  }

  /** Returns whether the key existed. */
  async delete(key: string): Promise<boolean> {
    return (await this.#db.delete(this.#prefix + key)).version !== 0;
  }

  /** Returns whether the keys existed: one result if it holds for all, as Keyv 5 expects, and otherwise one for each. */
  async deleteMany(keys: readonly string[]): Promise<boolean | boolean[]> {
    const results = await mapInSteps(keys, (key) => this.delete(key));
    return new Set(results).size > 1 ? results : results.includes(true);
  }

  /** Deletes the entries of this namespace. A shared adapter refuses, because it cannot tell which instance calls. */
  async clear(): Promise<void> {
    if (this.#instances > 1)
      throw Object.assign(new Error(SHARED_MESSAGE), {
        code: SHARED_CODE,
        retry: 'never',
        outcome: 'not-applied',
      });
    await this.#db.deleteRange({ prefix: this.#prefix });
  }

  async *iterator(): AsyncGenerator<[key: string, value: string], void> {
    const prefix = this.#prefix;
    for await (const record of this.#db.scan({ prefix }))
      yield [record.key.slice(prefix.length), record.text()];
  }
}
