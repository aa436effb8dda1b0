// Shared setup of the move benchmarks: a local cluster with two groups, one shard of a given size, open-loop
// writers, and moves between the groups.

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { randomValue } from '../../../packages/cli/src/measure/bench/random.ts';
import { type ClientEvent, connect, type Db, EVENT_CHANNEL } from '../../../packages/client/src/index.ts';
import { Cluster } from '../../../test/support/process/cluster.ts';
import { settled, tagOf } from '../../../test/support/process/shards.ts';
import { pause } from '../../../test/support/process/waits.ts';
import { withCleanUp } from './clean-up.ts';

export const SHARDS = 16;
/** The shard that is moved. */
export const SHARD = 0;
const FILL_IN_FLIGHT = 256;
const TICK_MS = 1;

/** Runs a measurement on a fresh cluster, then stops the cluster and deletes its data. */
export function measureMoves(run: (db: Db, cluster: Cluster) => Promise<void>): Promise<void> {
  return withCleanUp(async () => {
    const cluster = await Cluster.start({ args: ['--shards', String(SHARDS)] });
    await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    await run(db, cluster);
  });
}

const TAG = tagOf(SHARD, SHARDS);

/** Returns the key of the record that `fill` writes at position `at`. */
function keyOf(name: string, at: number): string {
  return `${name}${TAG}${String(at).padStart(8, '0')}`;
}

/** Fills the shard to the given size and returns the record count. */
export async function fill(db: Db, name: string, bytes: number, valueBytes: number): Promise<number> {
  const records = Math.max(1, Math.round(bytes / (valueBytes + keyOf(name, 0).length)));
  let next = 0;
  const writer = async (): Promise<void> => {
    for (let at = next++; at < records; at = next++) await db.put(keyOf(name, at), randomValue(valueBytes));
  };
  await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, writer));
  return records;
}

export async function empty(db: Db, name: string): Promise<void> {
  await db.deleteRange({ prefix: `${name}${TAG}` });
}

export interface MoveResult {
  /** Time from the move request to the config that completes the move. */
  readonly tookMs: number;
  /** Write pause as measured by the store. */
  readonly pauseMs: number;
  readonly bytes: number;
}

/**
 * Polls for the stats of the store that drove the move, which may learn of its completion after other stores.
 */
async function endOf(db: Db, moveId: number): Promise<{ readonly pauseMs: number; readonly bytes: number }> {
  for (let left = 50; left > 0; left--) {
    for (const { shard, state, pauseMs, bytes, ...move } of await db.admin.moves({ all: true })) {
      const matches = move.moveId === moveId && shard === SHARD && state === 'done';
      if (matches && pauseMs !== undefined) return { pauseMs, bytes };
    }
    await pause(100);
  }
  throw new Error(`no store knows the pause of move ${moveId}`);
}

/** Waits until the client receives this config or a later one. Polling would add load to the measurement. */
function configReached(number: number): Promise<void> {
  return new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`config ${number} did not come in an hour`)), 3_600_000).unref();
    subscribe(EVENT_CHANNEL, function listen(message) {
      const notification = message as ClientEvent;
      if (notification.event !== 'config' || notification.number < number) return;
      unsubscribe(EVENT_CHANNEL, listen);
      resolve();
    });
  });
}

/** Moves the shard to the other group. */
export async function moveShard(db: Db): Promise<MoveResult> {
  const { shards, number } = await db.admin.config();
  // One config begins a move, and one ends it.
  const notification = configReached(number + 2);
  const begin = performance.now();
  const { configNumber } = await db.admin.move(SHARD, shards[SHARD]?.owner === 1 ? 2 : 1);
  await notification;
  await settled(db);
  const tookMs = performance.now() - begin;
  const ended = await endOf(db, configNumber);
  return { tookMs, pauseMs: ended.pauseMs, bytes: ended.bytes };
}

/** Returns the quantile `part` (0 to 1), or 0 if there are no values. */
export function percentile(values: readonly number[], part: number): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[Math.max(0, Math.ceil(sorted.length * part) - 1)] ?? 0;
}

export interface Spread {
  readonly median: number;
  readonly p99: number;
  readonly max: number;
}

export function spreadOf(values: readonly number[]): Spread {
  const at = (part: number): number => Math.round(percentile(values, part) * 10) / 10;
  return { median: at(0.5), p99: at(0.99), max: at(1) };
}

export interface Observed {
  /** Measured from the scheduled time of each write, to avoid coordinated omission. */
  readonly latenciesMs: readonly number[];
  /** The longest time without an acknowledgement. */
  readonly gapMs: number;
  /** Start of that gap, in Unix ms. */
  readonly gapAtMs: number;
  readonly errors: number;
  /** Scheduled writes that were not sent because too many were in flight. */
  readonly skipped: number;
}

/** Sends writes at a fixed rate, without waiting for responses. */
export class OpenLoop {
  readonly #write: (at: number) => Promise<unknown>;
  readonly #perMs: number;
  readonly #openMax: number;
  readonly #beginMs = performance.now();
  #sent = 0;
  #open = 0;
  #stopping = false;
  #latenciesMs: number[] = [];
  #lastAckMs = performance.now();
  #gapMs = 0;
  #gapAtMs = 0;
  #errors = 0;
  #skipped = 0;

  constructor(perSecond: number, write: (at: number) => Promise<unknown>) {
    this.#write = write;
    this.#perMs = perSecond / 1_000;
    this.#openMax = perSecond * 10;
    void this.#run();
  }

  /** Returns the observations since the last call and resets them. */
  take(): Observed {
    this.#endGap(performance.now());
    const observed = {
      latenciesMs: this.#latenciesMs,
      gapMs: this.#gapMs,
      gapAtMs: this.#gapAtMs,
      errors: this.#errors,
      skipped: this.#skipped,
    };
    this.#latenciesMs = [];
    this.#gapMs = 0;
    this.#errors = 0;
    this.#skipped = 0;
    return observed;
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    while (this.#open > 0) await pause(TICK_MS);
  }

  #endGap(now: number): void {
    if (now - this.#lastAckMs > this.#gapMs) {
      this.#gapMs = now - this.#lastAckMs;
      this.#gapAtMs = performance.timeOrigin + this.#lastAckMs;
    }
    this.#lastAckMs = now;
  }

  async #run(): Promise<void> {
    for (; !this.#stopping; await pause(TICK_MS)) {
      // The first write is due immediately.
      const due = Math.floor((performance.now() - this.#beginMs) * this.#perMs) + 1;
      for (; this.#sent < due; this.#sent++) {
        if (this.#open < this.#openMax) void this.#send(this.#sent);
        else this.#skipped += 1;
      }
    }
  }

  async #send(at: number): Promise<void> {
    this.#open += 1;
    try {
      await this.#write(at);
      const now = performance.now();
      this.#endGap(now);
      this.#latenciesMs.push(now - (this.#beginMs + at / this.#perMs));
    } catch {
      this.#errors += 1;
    } finally {
      this.#open -= 1;
    }
  }
}
