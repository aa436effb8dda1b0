import { join } from 'node:path';
import type { Db } from '@flotilla/client';
import type { Binary } from './running.ts';
import { Store } from './server.ts';
import { openMoves, shardsOf, tagOf } from './shards.ts';
import { pause } from './waits.ts';

const SHARDS = 64;
const HOT_SHARDS = 9;
const KEYS_PER_SHARD = 20;
const RETRY_MS = 100;

/** Defines stores that bootstrap a cluster with default settings. */
export function hotSpotStores(binary: Binary, addresses: readonly string[], directory: string): Store[] {
  const ids = addresses.map((_, at) => `s${at + 1}`);
  const args = [`--join=${addresses.join()}`, `--bootstrap=${ids.join()}`, `--shards=${SHARDS}`];
  return ids.map(
    (id, at) => new Store({ id, binary, args, address: addresses[at] as string, data: join(directory, id) }),
  );
}

/** Callers that read and increment keys in nine shards, all of which start in group 1. */
export class HotSpot {
  operations = 0;
  readonly failures: string[] = [];
  readonly #db: Db;
  readonly #shards: readonly number[];
  readonly #counters: readonly string[];
  readonly #callers: Promise<void>[] = [];
  #increments = 0;
  #isStopped = false;

  static async start(db: Db, callers: number, pauseMs: number): Promise<HotSpot> {
    const spot = new HotSpot(db, shardsOf(await db.admin.config(), 1).slice(0, HOT_SHARDS));
    const keys = spot.#counters.flatMap((tag) => Array.from({ length: KEYS_PER_SHARD }, (_, at) => tag + at));
    await db.putMany(keys.map((key): [string, string] => [key, key]));
    for (let caller = 0; caller < callers; caller++) spot.#callers.push(spot.#call(keys, pauseMs));
    return spot;
  }

  private constructor(db: Db, shards: readonly number[]) {
    this.#db = db;
    this.#shards = shards;
    this.#counters = shards.map((shard) => tagOf(shard, SHARDS));
  }

  /** Whether all groups own equally many of the hot shards. */
  async isSpread(): Promise<boolean> {
    const config = await this.#db.admin.config();
    const counts = config.groups.map(
      ({ gid }) => this.#shards.filter((shard) => config.shards[shard]?.owner === gid).length,
    );
    return openMoves(config) === 0 && Math.max(...counts) - Math.min(...counts) <= 1;
  }

  /** Rejects if a call has failed, or if the counters differ from the acknowledged increments. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#callers);
    if (this.failures.length > 0)
      throw new Error(`${this.failures.length} calls failed, the first with ${this.failures[0]}`);
    let stored = 0;
    for (const key of this.#counters) stored += Number((await this.#db.increment(key)).value) - 1;
    if (stored !== this.#increments)
      throw new Error(`${stored} increments are stored, but ${this.#increments} were acknowledged`);
  }

  async #call(keys: readonly string[], pauseMs: number): Promise<void> {
    while (!this.#isStopped) {
      try {
        await Promise.all([this.#db.getMany(keys), ...this.#counters.map((key) => this.#db.increment(key))]);
        this.#increments += this.#counters.length;
        this.operations += keys.length + this.#counters.length;
        if (pauseMs > 0) await pause(pauseMs);
      } catch (error) {
        this.failures.push(`${error}`);
        await pause(RETRY_MS);
      }
    }
  }
}
