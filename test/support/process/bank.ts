import type { Db, FlotillaError, KeyRecord } from '@flotilla/client';
import { pause, until } from './waits.ts';

/**
 * Concurrent transfers between accounts in all shards. Each transfer writes a receipt in the same transaction, so the
 * receipts in a cluster determine every balance, and the callers know which receipts must exist.
 */

export interface BankOptions {
  /** At most 1,000. */
  readonly accounts: number;
  /** The pause of a caller after each transfer. */
  readonly pauseMs?: number;
}

const ACCOUNTS = 'bank/account/';
const RECEIPTS = 'bank/receipt/';
/** Balances may become negative, so that every transfer has an effect. */
const OPENING_BALANCE = 1_000;
const AMOUNT_MAX = 50;
const PROGRESS_TIMEOUT_MS = 120_000;

interface Receipt {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
}

type Outcome = 'acknowledged' | 'not-applied' | 'unknown';

export class Bank {
  /** What `total` must always return. */
  readonly openingTotal: number;
  /** Error counts by code and outcome. */
  readonly refusals = new Map<string, number>();
  #db: Db;
  readonly #pauseMs: number;
  readonly #accounts: readonly string[];
  /** By receipt key. A transfer in progress is `unknown`. */
  readonly #outcomes = new Map<string, Outcome>();
  readonly #acknowledged: string[] = [];
  #loops: Promise<void>[] = [];
  #isStopping = false;
  /** An error without an outcome. `more` and `stop` throw it. */
  #defect: unknown;

  private constructor(db: Db, accounts: readonly string[], pauseMs: number) {
    this.#db = db;
    this.#pauseMs = pauseMs;
    this.#accounts = accounts;
    this.openingTotal = accounts.length * OPENING_BALANCE;
  }

  static async open(db: Db, options: BankOptions): Promise<Bank> {
    const accounts = Array.from({ length: options.accounts }, (_, at) => `${ACCOUNTS}${at}`);
    await db.atomic({ writes: accounts.map((key) => ({ type: 'put', key, value: `${OPENING_BALANCE}` })) });
    return new Bank(db, accounts, options.pauseMs ?? 0);
  }

  /** The receipt keys of the transfers acknowledged so far. */
  acknowledged(): readonly string[] {
    return [...this.#acknowledged];
  }

  /** Starts closed-loop callers, which run until `stop`. `db` replaces the client, after a switch to a standby. */
  start(callers: number, db: Db = this.#db): void {
    this.#db = db;
    this.#isStopping = false;
    for (let caller = 0; caller < callers; caller++) this.#loops.push(this.#loop());
  }

  /** Resolves after `count` more transfers are acknowledged. */
  async more(count: number): Promise<void> {
    const atLeast = this.#acknowledged.length + count;
    const isDone = (): true | undefined => {
      if (this.#defect !== undefined) throw this.#defect;
      return this.#acknowledged.length >= atLeast || undefined;
    };
    await until(`${count} more transfers`, isDone, PROGRESS_TIMEOUT_MS);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#loops.splice(0));
    if (this.#defect !== undefined) throw this.#defect;
  }

  /** The sum of all balances, read in one transaction. */
  total(db: Db = this.#db): Promise<number> {
    return db.transaction(async (tx) =>
      (await tx.getMany(this.#accounts)).reduce((sum, record) => sum + balanceOf(record), 0),
    );
  }

  /**
   * Returns the violations, if any, in a cluster on which no transfer is running. For a cluster restored from a backup,
   * pass its client and what `acknowledged` returned before the backup began.
   */
  async check(db: Db = this.#db, required: readonly string[] = this.#acknowledged): Promise<string[]> {
    // This waits for the locks of unfinished transfers, and aborts them unless they have committed.
    const balances = await db.transaction((tx) => tx.getMany(this.#accounts));
    const expected = new Map(this.#accounts.map((key) => [key, OPENING_BALANCE]));
    const missing = new Set(required);
    const violations: string[] = [];
    for await (const record of db.scan({ prefix: RECEIPTS })) {
      const { from, to, amount } = record.json<Receipt>();
      expected.set(from, (expected.get(from) as number) - amount);
      expected.set(to, (expected.get(to) as number) + amount);
      missing.delete(record.key);
      const outcome = this.#outcomes.get(record.key) ?? 'never started';
      if (outcome !== 'acknowledged' && outcome !== 'unknown')
        violations.push(`${record.key} exists, but its transfer was ${outcome}`);
    }
    for (const key of missing) violations.push(`${key} is missing, but its transfer was acknowledged`);
    for (const [at, key] of this.#accounts.entries()) {
      const balance = balanceOf(balances[at]);
      if (balance !== expected.get(key))
        violations.push(`${key} holds ${balance}, but the receipts add up to ${expected.get(key)}`);
    }
    return violations;
  }

  async #loop(): Promise<void> {
    while (!this.#isStopping && !this.#db.signal.aborted) {
      const number = this.#outcomes.size;
      const key = `${RECEIPTS}${number}`;
      this.#outcomes.set(key, 'unknown');
      try {
        await this.#transfer(key, this.#receiptOf(number));
        this.#outcomes.set(key, 'acknowledged');
        this.#acknowledged.push(key);
        if (this.#pauseMs > 0) await pause(this.#pauseMs);
      } catch (error) {
        // A failing test closes its client. Calls then fail immediately, so looping would starve all timers.
        if (!isOfFlotilla(error) || error.code === 'FLOTILLA_CLOSED') {
          this.#defect ??= error;
          return;
        }
        if (error.outcome === 'not-applied') this.#outcomes.set(key, 'not-applied');
        const name = `${error.code} ${error.outcome}`;
        this.refusals.set(name, (this.refusals.get(name) ?? 0) + 1);
      }
    }
  }

  /** Consecutive numbers go through all ordered pairs of distinct accounts. */
  #receiptOf(number: number): Receipt {
    const { length } = this.#accounts;
    const distance = 1 + (Math.floor(number / length) % (length - 1));
    return {
      from: this.#accounts[number % length] as string,
      to: this.#accounts[(number + distance) % length] as string,
      amount: 1 + (number % AMOUNT_MAX),
    };
  }

  /** The receipt is written unconditionally, so a transfer that is applied twice shows in the balances. */
  #transfer(key: string, receipt: Receipt): Promise<void> {
    const { from, to, amount } = receipt;
    return this.#db.transaction(async (tx) => {
      const [source, target] = await tx.getMany([from, to]);
      tx.put(from, `${balanceOf(source) - amount}`);
      tx.put(to, `${balanceOf(target) + amount}`);
      tx.put(key, JSON.stringify(receipt));
    });
  }
}

/** The client may be that of an installed package, which has its own classes. */
function isOfFlotilla(error: unknown): error is FlotillaError {
  return error instanceof Error && 'outcome' in error;
}

/** NaN for a lost account, which fails every comparison. */
function balanceOf(record: KeyRecord | undefined): number {
  return Number(record?.text());
}
