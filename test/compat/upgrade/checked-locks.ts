import assert from 'node:assert/strict';
import { Prng } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { lockLimits } from '@flotilla/wire';
import { pause, until } from '../../support/process/waits.ts';

const CALLERS_PER_CLIENT = 2;
const HOLD_MS_MAX = 20;
const THINK_MS_MAX = 200;
/** The longest TTL with which a release hands the lock to a waiter. */
const ttl = lockLimits.placeTtlMax;
const ROUND_MS_MAX = 120_000;

/** Clients of two versions take one lock in turn. It must never have two holders, and its tokens must increase. */
export class CheckedLocks {
  /** By client. */
  readonly #turns: number[];
  readonly #failures: unknown[] = [];
  readonly #workers: Promise<unknown>[];
  #token = 0;
  #isHeld = false;
  #stopped = false;

  constructor(clients: readonly Db[], seed: number) {
    this.#turns = clients.map(() => 0);
    this.#workers = clients.flatMap((db, client) =>
      Array.from({ length: CALLERS_PER_CLIENT }, (_, at) =>
        this.#work(client, db, new Prng(seed).fork(`locks ${client} ${at}`)).catch((error) =>
          this.#failures.push(error),
        ),
      ),
    );
  }

  /** Waits until every client has held the lock again. */
  async round(): Promise<void> {
    const before = [...this.#turns];
    const probe = (): true | undefined => {
      assert.deepEqual(this.#failures, []);
      return this.#turns.every((count, at) => count > (before[at] ?? 0)) || undefined;
    };
    await until('more turns at the lock', probe, ROUND_MS_MAX);
  }

  /** Stops the load, and returns the turns of each client. */
  async verify(): Promise<readonly number[]> {
    this.#stopped = true;
    await Promise.all(this.#workers);
    assert.deepEqual(this.#failures, []);
    return this.#turns;
  }

  async #work(client: number, db: Db, random: Prng): Promise<void> {
    while (!this.#stopped) {
      const lock = await db.lock('upgrade', { ttl });
      assert(
        !this.#isHeld && lock.token > this.#token,
        'the lock has two holders, or its token did not increase',
      );
      [this.#isHeld, this.#token] = [true, lock.token];
      await pause(random.below(HOLD_MS_MAX));
      this.#isHeld = false;
      await lock.release();
      this.#turns[client] = (this.#turns[client] ?? 0) + 1;
      await pause(random.below(THINK_MS_MAX));
    }
  }
}
