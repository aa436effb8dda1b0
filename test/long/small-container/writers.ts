import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { must } from '@flotilla/base';
import { type Db, FlotillaError } from '@flotilla/client';
import { pause } from '../../support/process/waits.ts';

const RETRY_MS = 100;
const COUNT_BYTES = 4;

/** Callers that each overwrite one key with values that begin with a rising count. */
export class Writers {
  acknowledgedCalls = 0;
  /** By error code. */
  readonly failedCalls: Record<string, number> = {};
  readonly #prefix: string;
  readonly #filler: Buffer;
  /** By caller: the last count that was sent, and the last that was acknowledged. */
  readonly #counts: { sent: number; acknowledged: number }[];

  constructor(prefix: string, callers: number, valueBytes: number) {
    this.#prefix = prefix;
    this.#filler = randomBytes(valueBytes - COUNT_BYTES);
    this.#counts = Array.from({ length: callers }, () => ({ sent: 0, acknowledged: 0 }));
  }

  /** Writes until `work` has ended. The callers are spread over the clients. */
  writeDuring(clients: readonly Db[], work: Promise<unknown>): Promise<void> {
    return this.#repeat(clients, work, async (db, caller) => {
      const counts = must(this.#counts[caller], 'a caller');
      const head = Buffer.alloc(COUNT_BYTES);
      head.writeUInt32BE(++counts.sent);
      await db.put(`${this.#prefix}${caller}`, Buffer.concat([head, this.#filler]));
      counts.acknowledged = counts.sent;
    });
  }

  readDuring(clients: readonly Db[], work: Promise<unknown>): Promise<void> {
    return this.#repeat(clients, work, (db, caller) => this.#check(db, caller));
  }

  /** Fails if an acknowledged write is lost. */
  async check(db: Db): Promise<void> {
    for (const caller of this.#counts.keys()) await this.#check(db, caller);
  }

  async #check(db: Db, caller: number): Promise<void> {
    const key = `${this.#prefix}${caller}`;
    const { sent, acknowledged } = must(this.#counts[caller], 'a caller');
    const entry = await db.get(key);
    const value = entry === undefined ? undefined : Buffer.from(entry.value);
    const count = value?.readUInt32BE() ?? 0;
    assert(
      count >= acknowledged && count <= sent,
      `${key} has write ${count}, not ${acknowledged} to ${sent}`,
    );
    assert(value?.subarray(COUNT_BYTES).equals(this.#filler) ?? true, `${key} has a wrong value`);
  }

  async #attempt(call: Promise<void>): Promise<void> {
    try {
      await call;
      this.acknowledgedCalls++;
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      this.failedCalls[error.code] = 1 + (this.failedCalls[error.code] ?? 0);
      await pause(RETRY_MS);
    }
  }

  async #repeat(
    clients: readonly Db[],
    work: Promise<unknown>,
    call: (db: Db, caller: number) => Promise<void>,
  ): Promise<void> {
    let isDone = false;
    const before = this.acknowledgedCalls;
    // One call starts per turn. Copying all values at once can block this process for longer than their timeout.
    let turn = Promise.resolve();
    const callers = this.#counts.map(async (_, caller) => {
      for (;;) {
        turn = turn.then(() => (isDone ? undefined : nextTurn()));
        await turn;
        if (isDone) return;
        await this.#attempt(call(must(clients[caller % clients.length], 'a client'), caller));
      }
    });
    await Promise.all([
      ...callers,
      work.finally(() => {
        isDone = true;
      }),
    ]);
    assert(this.acknowledgedCalls > before, `no call has succeeded: ${JSON.stringify(this.failedCalls)}`);
  }
}
