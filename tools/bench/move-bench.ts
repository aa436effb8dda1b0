// What the programs that measure moves share: a local cluster with two groups, one shard of a given size, writers
// that keep to a rate whatever the answers do, and moves there and back.
import { randomBytes } from 'node:crypto';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { type ClientEvent, connect, type Db, EVENT_CHANNEL } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/process/harness/cluster.ts';
import { removeDirectories } from '../../test/process/harness/resources.ts';
import { endAll } from '../../test/process/harness/running.ts';
import { settled, tagOf } from '../../test/process/harness/shards.ts';
import { pause } from '../../test/process/harness/waits.ts';

export const SHARDS = 16;
/** The shard that moves, and the groups between which it goes. */
export const SHARD = 0;
const FILL_IN_FLIGHT = 256;
const TICK_MS = 1;

/** Runs a measurement on a fresh cluster and removes all of it afterwards. */
export async function withCluster(run: (db: Db, cluster: Cluster) => Promise<void>): Promise<void> {
  try {
    const cluster = await Cluster.start({ args: ['--shards', String(SHARDS)] });
    const db = await connect({ endpoints: [...cluster.endpoints], timeoutMs: 60_000 });
    await run(db, cluster);
    await db.close();
  } finally {
    await endAll();
    removeDirectories();
  }
}

/** Bytes that no compression makes smaller. */
export function noise(bytes: number): (at: number) => Uint8Array {
  const pool = randomBytes(bytes + 4_096);
  return (at) => pool.subarray(at % 4_096, (at % 4_096) + bytes);
}

const TAG = tagOf(SHARD, SHARDS);

/** Of the record that `fill` puts in that place. */
export function keyOf(name: string, at: number): string {
  return `${name}${TAG}${String(at).padStart(8, '0')}`;
}

/** Fills the shard with records up to a size; returns how many there are. */
export async function fill(db: Db, name: string, bytes: number, valueBytes: number): Promise<number> {
  const value = noise(valueBytes);
  const records = Math.max(1, Math.round(bytes / (valueBytes + keyOf(name, 0).length)));
  let next = 0;
  const writer = async (): Promise<void> => {
    for (let at = next++; at < records; at = next++) await db.put(keyOf(name, at), value(at));
  };
  await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, writer));
  return records;
}

export async function empty(db: Db, name: string): Promise<void> {
  await db.deleteRange({ prefix: `${name}${TAG}` });
}

export interface Moved {
  /** From the order to the config without the move. */
  readonly tookMs: number;
  /** As the store measured it. */
  readonly pauseMs: number;
  readonly bytes: number;
}

/** As the store tells it that drove the move, which may hear of the end a little later than others. */
async function endOf(db: Db, moveId: number): Promise<{ readonly pauseMs: number; readonly bytes: number }> {
  for (let left = 50; left > 0; left--) {
    for (const { shard, state, pauseMs, bytes, ...move } of await db.admin.moves({ all: true })) {
      const isIt = move.moveId === moveId && shard === SHARD && state === 'done';
      if (isIt && pauseMs !== undefined) return { pauseMs, bytes };
    }
    await pause(100);
  }
  throw new Error(`no store knows the pause of move ${moveId}`);
}

/** Until the client is told of that config or a later one. Asking again and again would be a load that no move makes. */
function configReached(number: number): Promise<void> {
  return new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`config ${number} did not come in an hour`)), 3_600_000).unref();
    subscribe(EVENT_CHANNEL, function listen(message) {
      const told = message as ClientEvent;
      if (told.event !== 'config' || told.number < number) return;
      unsubscribe(EVENT_CHANNEL, listen);
      resolve();
    });
  });
}

/** Takes the shard to the other one of the two groups. */
export async function moveShard(db: Db): Promise<Moved> {
  const { shards, number } = await db.admin.config();
  // One config begins a move, and one ends it.
  const told = configReached(number + 2);
  const begin = performance.now();
  const { configNumber } = await db.admin.move(SHARD, shards[SHARD]?.owner === 1 ? 2 : 1);
  await told;
  await settled(db);
  const tookMs = performance.now() - begin;
  const ended = await endOf(db, configNumber);
  return { tookMs, pauseMs: ended.pauseMs, bytes: ended.bytes };
}

/** The share `part` of the values is at most so large; 0 for none. */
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
  /** From the moment at which each write was due, so that a pause counts for every write that it held up. */
  readonly latenciesMs: readonly number[];
  /** The longest time without an acknowledgement. */
  readonly gapMs: number;
  /** When it began, in ms since 1970. */
  readonly gapAtMs: number;
  readonly errors: number;
  /** Writes that were due and not sent, since too many were open. */
  readonly skipped: number;
}

/** Writers that send when a write is due, not when the last one was answered. */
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

  /** Begins to observe anew; returns what was observed since the last time. */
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
      // The first one is due at once.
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
