import type { Db } from '@flotilla/client';
import { tagOf } from './shards.ts';

/** Writes keys in every shard and verifies them against their expected values. */

export class Ledger {
  readonly #db: Db;
  readonly #values = new Map<string, string>();
  /** Keys of each shard. */
  readonly #keys: readonly (readonly string[])[];

  constructor(db: Db, name: string, shardCount: number, keysPerShard: number) {
    this.#db = db;
    this.#keys = Array.from({ length: shardCount }, (_, shard) => {
      const tag = tagOf(shard, shardCount);
      return Array.from({ length: keysPerShard }, (_, at) => `${name}${tag}${at}`);
    });
  }

  /** Returns the keys of the given shards (default: all). */
  keys(shards: readonly number[] = this.#keys.map((_, shard) => shard)): string[] {
    return shards.flatMap((shard) => this.#keys[shard] ?? []);
  }

  /** Appends to every key of the given shards (default: all) and waits for the responses. */
  async append(text: string, shards?: readonly number[]): Promise<void> {
    await Promise.all(
      this.keys(shards).map(async (key) => {
        await this.#db.append(key, text);
        this.#values.set(key, (this.#values.get(key) ?? '') + text);
      }),
    );
  }

  /** Returns one message per key whose value differs from the expected value. */
  async check(shards?: readonly number[]): Promise<string[]> {
    const found = await Promise.all(
      this.keys(shards).map(async (key) => {
        const value = (await this.#db.get(key))?.text();
        const wanted = this.#values.get(key);
        return value === wanted ? [] : [`${key}: ${value} is there instead of ${wanted}`];
      }),
    );
    return found.flat();
  }

  /** Returns the keys of these shards that can be read within `timeout` ms. */
  async answering(timeout: number, shards: readonly number[]): Promise<string[]> {
    const found = await Promise.all(
      this.keys(shards).map((key) =>
        this.#db.get(key, { timeout }).then(
          () => [key],
          () => [],
        ),
      ),
    );
    return found.flat();
  }
}
