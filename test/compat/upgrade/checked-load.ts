import assert from 'node:assert/strict';
import { Prng } from '@flotilla/base';
import type { Db, ReadName } from '@flotilla/client';
import { type Call, checkHistory, type Operation, type Outcome } from '@flotilla/testkit';
import { tagOf } from '../../support/process/shards.ts';
import { pause, until } from '../../support/process/waits.ts';
import { SHARDS } from './mixed-versions.ts';

const WRITES = ['put', 'append', 'increment'] as const;
const THINK_MS_MAX = 60;
const REQUESTS_PER_ROUND = 10;

/** One worker per client and shard. The clients share keys, no request may fail, and the history is checked. */
export class CheckedLoad {
  readonly #history: Operation[] = [];
  readonly #failures: string[] = [];
  readonly #workers: Promise<void>[] = [];
  /** Requests completed in the current round, by worker. */
  readonly #completed = new Map<string, number>();
  /** Orders invocations and responses. */
  #position = 0;
  #round = 0;
  #values = 0;
  #stopped = false;

  constructor(clients: Readonly<Record<string, Db>>, seed: number) {
    for (const [client, db] of Object.entries(clients)) {
      for (let shard = 0; shard < SHARDS; shard++) {
        const worker = `${client}/${shard}`;
        this.#workers.push(this.#work(worker, db, tagOf(shard, SHARDS), new Prng(seed).fork(worker)));
      }
    }
  }

  /** Waits until every worker has completed more requests, then switches to new keys to keep histories short. */
  async round(): Promise<void> {
    this.#completed.clear();
    await until(
      'progress of every worker',
      () => {
        assert.deepEqual(this.#failures, []);
        const done = [...this.#completed.values()].filter((count) => count >= REQUESTS_PER_ROUND);
        return done.length === this.#workers.length || undefined;
      },
      60_000,
    );
    this.#round++;
  }

  /** Stops the load, reads every key, and checks linearizability and exactly-once. Returns the number of requests. */
  async verify(db: Db): Promise<number> {
    this.#stopped = true;
    await Promise.all(this.#workers);
    const keys = new Set(this.#history.map(({ key }) => key));
    await Promise.all(
      [...keys].map((key) => this.#request('last', db, key, { kind: 'get' }, 'linearizable')),
    );
    assert.deepEqual(this.#failures, []);
    checkHistory({ operations: this.#history, scans: [] });
    return this.#history.length;
  }

  async #work(worker: string, db: Db, tag: string, random: Prng): Promise<void> {
    while (!this.#stopped) {
      const kind = WRITES[random.below(WRITES.length)] as (typeof WRITES)[number];
      const call: Call = random.chance(0.4) ? { kind: 'get' } : this.#write(kind, random);
      const read = random.chance(0.5) ? 'follower' : 'linearizable';
      await this.#request(worker, db, `${tag}${kind}/${this.#round}`, call, read);
      this.#completed.set(worker, (this.#completed.get(worker) ?? 0) + 1);
      await pause(random.below(THINK_MS_MAX));
    }
  }

  #write(kind: (typeof WRITES)[number], random: Prng): Call {
    if (kind === 'increment') return { kind, delta: 1 + random.below(9) };
    if (kind === 'put' && random.chance(0.2)) return { kind: 'delete' };
    return { kind, value: `v${this.#values++};` };
  }

  async #request(client: string, db: Db, key: string, call: Call, read: ReadName): Promise<void> {
    const invokedAt = ++this.#position;
    try {
      const outcome = await execute(db, key, call, read);
      this.#history.push({ client, key, call, invokedAt, respondedAt: ++this.#position, outcome });
    } catch (error) {
      this.#failures.push(`${client}: ${call.kind} ${key}: ${String(error)}`);
      this.#stopped = true;
    }
  }
}

async function execute(db: Db, key: string, call: Call, read: ReadName): Promise<Outcome> {
  switch (call.kind) {
    case 'get': {
      const record = await db.get(key, { read });
      return record ? { kind: 'found', value: record.text(), version: record.version } : { kind: 'absent' };
    }
    case 'increment': {
      const { version, text } = await db.increment(key, call.delta);
      return { kind: 'ok', version, value: text };
    }
    case 'delete':
      return { kind: 'ok', version: (await db.delete(key)).version };
    case 'put':
    case 'append':
      return { kind: 'ok', version: (await db[call.kind](key, call.value)).version };
  }
}
