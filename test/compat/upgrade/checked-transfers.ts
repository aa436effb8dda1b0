import assert from 'node:assert/strict';
import { must, Prng } from '@flotilla/base';
import type { Db, Watch } from '@flotilla/client';
import { tagOf } from '../../support/process/shards.ts';
import { pause, until } from '../../support/process/waits.ts';
import { SHARDS } from './mixed-versions.ts';

const PREFIX = 'account/';
const ACCOUNTS = Array.from({ length: SHARDS }, (_, shard) => PREFIX + tagOf(shard, SHARDS));
const THINK_MS_MAX = 100;
const TRANSFERS_PER_ROUND = 3;

/**
 * Each client transfers between accounts in all shards, and watches them. No transaction may fail,
 * each must be applied exactly once, and every watch must deliver every write exactly once.
 */
export class CheckedTransfers {
  readonly #clients: readonly Db[];
  readonly #balances = new Map(ACCOUNTS.map((key) => [key, 0]));
  /** Transfers completed, and events received, by client. */
  readonly #transfers: number[];
  readonly #events: string[][];
  readonly #failures: unknown[] = [];
  readonly #workers: Promise<unknown>[] = [];
  readonly #watches = new AbortController();
  #stopped = false;

  private constructor(clients: readonly Db[]) {
    this.#clients = clients;
    this.#transfers = clients.map(() => 0);
    this.#events = clients.map(() => []);
  }

  static async start(clients: readonly Db[], seed: number): Promise<CheckedTransfers> {
    const load = new CheckedTransfers(clients);
    const fail = (error: unknown): number => load.#failures.push(error);
    for (const [at, db] of clients.entries()) {
      const watch = db.watch({ prefix: PREFIX, signal: load.#watches.signal });
      await watch.ready;
      load.#follow(watch, must(load.#events[at], 'a list of events')).catch(fail);
    }
    for (const [at, db] of clients.entries()) {
      load.#workers.push(load.#work(at, db, new Prng(seed).fork(`transfers ${at}`)).catch(fail));
    }
    return load;
  }

  /** Waits until every client has completed more transfers. */
  async round(): Promise<void> {
    const goals = this.#transfers.map((count) => count + TRANSFERS_PER_ROUND);
    await this.#until('more transfers', () => goals.every((goal, at) => (this.#transfers[at] ?? 0) >= goal));
  }

  /** Stops the load, and checks the balances and the events. Returns the number of transfers. */
  async verify(): Promise<number> {
    this.#stopped = true;
    await Promise.all(this.#workers);
    const total = this.#transfers.reduce((sum, count) => sum + count);
    await this.#until('all events', () => this.#events.every(({ length }) => length >= 2 * total));
    for (const [at, db] of this.#clients.entries()) {
      const balances = (await db.getMany(ACCOUNTS)).map((record) => Number(record?.text() ?? 0));
      assert.deepEqual(balances, [...this.#balances.values()]);
      assert.deepEqual([this.#events[at]?.length, new Set(this.#events[at]).size], [2 * total, 2 * total]);
    }
    this.#watches.abort();
    return total;
  }

  #until(what: string, isDone: () => boolean): Promise<unknown> {
    const probe = (): true | undefined => {
      assert.deepEqual(this.#failures, []);
      return isDone() || undefined;
    };
    return until(what, probe, 60_000);
  }

  async #follow(watch: Watch, events: string[]): Promise<void> {
    for await (const { key, version } of watch) events.push(`${key} ${version}`);
  }

  async #work(client: number, db: Db, random: Prng): Promise<void> {
    while (!this.#stopped) {
      const from = random.below(SHARDS);
      const to = (from + 1 + random.below(SHARDS - 1)) % SHARDS;
      const amount = 1 + random.below(1_000);
      const changes = [
        [ACCOUNTS[from] as string, -amount],
        [ACCOUNTS[to] as string, amount],
      ] as const;
      await db.transaction(async (tx) => {
        for (const [key, change] of changes)
          tx.put(key, String(Number((await tx.get(key))?.text() ?? 0) + change));
      });
      for (const [key, change] of changes) this.#balances.set(key, (this.#balances.get(key) ?? 0) + change);
      this.#transfers[client] = (this.#transfers[client] ?? 0) + 1;
      await pause(random.below(THINK_MS_MAX));
    }
  }
}
