import { FlotillaError, type Prng } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { expect } from 'vitest';
import type { Site, Sites } from './standby-rig.ts';

const ACCOUNTS = 12;
const WORKERS = 3;
const call = { timeout: 1_500 };

export function unlessOfFlotilla(error: unknown): undefined {
  if (!(error instanceof FlotillaError)) throw error;
}

/** Transfers, counters, TTLs and deletions. Each transfer also writes a receipt and counts itself. */
export class Bank {
  readonly #sites: Sites;
  readonly #random: Prng;
  readonly #acknowledged: string[] = [];
  #transfers = 0;
  #highestVersion = 0;

  constructor(sites: Sites, random: Prng) {
    this.#sites = sites;
    this.#random = random;
  }

  /** Returns a function that stops the workload. */
  start(site: Site): () => Promise<unknown> {
    let isOver = false;
    const workers = Array.from({ length: WORKERS }, async () => {
      const db = site.connect();
      for (; !isOver; await this.#sites.sleep(this.#random.below(250)))
        await this.#step(db).catch(unlessOfFlotilla);
    });
    return () => {
      isOver = true;
      return Promise.all(workers);
    };
  }

  async #step(db: Db): Promise<void> {
    const random = this.#random;
    const first = random.below(ACCOUNTS);
    const [from, to] = [`account/${first}`, `account/${(first + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS}`];
    const receipt = `receipt/${this.#transfers++}`;
    await db.transaction(async (tx) => {
      const balance = await db.json<number>('').in(tx).get(from);
      tx.put(from, String((balance?.value ?? 0) - 7));
      tx.increment(to, 7);
      tx.increment('transfers');
      tx.put(receipt, '');
    }, call);
    this.#acknowledged.push(receipt);
    const key = random.below(8);
    const { version } = await (random.below(2) === 0
      ? db.put(`brief/${key}`, receipt, { ...call, ttl: 200 })
      : db.put(`session/${key}`, receipt, { ...call, ttl: 3_600_000 }));
    this.#highestVersion = Math.max(this.#highestVersion, version);
    if (random.below(4) === 0) await db.delete(`session/${random.below(8)}`, call);
  }

  /** Checks that transactions are whole, and that versions exceed those of the earlier primaries. */
  async check(site: Site, isLossless: boolean): Promise<void> {
    const values = await site.values();
    const under = (prefix: string): string[] => Object.keys(values).filter((key) => key.startsWith(prefix));
    expect(under('account/').reduce((sum, key) => sum + Number(values[key]), 0)).toBe(0);
    expect(under('receipt/')).toHaveLength(Number(values.transfers));
    if (isLossless) expect(this.#acknowledged.filter((key) => !(key in values))).toEqual([]);
    for (let key = 0; key < 8; key++)
      expect((await site.db.put(`token/${key}`, '')).version).toBeGreaterThan(this.#highestVersion);
  }
}
