import type { Db } from '../db.ts';
import { checkClient, mapInSteps, prefixOf } from './shared.ts';

/**
 * The entry point `flotilla/keyv`. It implements the interface of Keyv 5, which Keyv 6 also accepts. Keyv 6 leaves
 * namespaces to an adapter only if it has all of these methods.
 */

/** Keyv 5 sets this namespace if it is given none. Libraries such as Cacheable then set their own. */
const DEFAULT_NAMESPACE = 'keyv';

/**
 * A storage adapter for Keyv 5 and 6, which keeps its entries under `keyv/NAMESPACE/`. Each Keyv instance needs its own
 * adapter. It never closes the client.
 */
export class KeyvFlotilla {
  /** Keyv 5 provides `iterator` only for the dialects that it knows. */
  readonly opts: Readonly<Record<string, string>> = { dialect: 'etcd' };
  readonly #db: Db;
  #namespace: string | undefined;

  constructor(db: Db) {
    checkClient('KeyvFlotilla', db);
    this.#db = db;
  }

  /** Set by Keyv. */
  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    const current = this.#namespace;
    // This cannot be an error, because the test suite of Keyv shares an adapter.
    if (current !== undefined && current !== DEFAULT_NAMESPACE && current !== namespace)
      process.emitWarning(
        `a KeyvFlotilla changed its namespace from "${current}" to "${namespace ?? ''}". Keyv instances that share it ` +
          "can read, overwrite and clear each other's entries: create a new KeyvFlotilla(db) for each",
        { type: 'FlotillaWarning', code: 'FLOTILLA_SHARED_ADAPTER' },
      );
    this.#namespace = namespace;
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

  /** Deletes the entries of this namespace. */
  async clear(): Promise<void> {
    await this.#db.deleteRange({ prefix: this.#prefix });
  }

  async *iterator(): AsyncGenerator<[key: string, value: string], void> {
    const prefix = this.#prefix;
    for await (const record of this.#db.scan({ prefix }))
      yield [record.key.slice(prefix.length), record.text()];
  }
}
