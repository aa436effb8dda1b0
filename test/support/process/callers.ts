import type { Prng } from '@flotilla/base';
import { ConflictError, connect, type Db, FlotillaError, type ReadName } from '@flotilla/client';
import { type Call, type Outcome, operationLine } from '@flotilla/testkit';
import { tagOf } from './shards.ts';
import { pause, until } from './waits.ts';

/**
 * Clients that run and record a mixed workload on three keys per shard. Their profiles differ because a stale
 * read is observable only if one client stays with a deposed leader while another has found the new leader.
 */

interface ClientProfile {
  readonly name: string;
  readonly callers: number;
  /** Fraction of calls that are writes. */
  readonly writes: number;
  readonly read: ReadName;
  readonly timeoutMs: number;
  /** Reconnects after this many calls, which discards the cached leaders. */
  readonly visitCalls?: number;
}

const profiles: readonly ClientProfile[] = [
  // Retries its writes until the fault is over.
  { name: 'patient', callers: 4, writes: 0.7, read: 'linearizable', timeoutMs: 30_000 },
  // Times out on writes that may still be applied.
  { name: 'hasty', callers: 2, writes: 0.5, read: 'follower', timeoutMs: 700 },
  // Never writes, so it cannot learn of a leader change from a failed write.
  { name: 'reader', callers: 2, writes: 0, read: 'linearizable', timeoutMs: 100 },
  { name: 'follower', callers: 2, writes: 0, read: 'follower', timeoutMs: 100 },
  { name: 'visitor', callers: 3, writes: 0.7, read: 'linearizable', timeoutMs: 250, visitCalls: 4 },
];

const kinds = ['put', 'append', 'increment'] as const;
const THINK_MS_MAX = 20;
/** Error codes expected during faults. Any other error fails the test. */
const expectedErrorCodes: readonly string[] = ['FLOTILLA_DEADLINE', 'FLOTILLA_UNAVAILABLE'];

export class Callers {
  /** The history so far, one operation a line. */
  readonly lines: string[] = [];
  /** Errors that no fault explains. */
  readonly surprises: string[] = [];
  readonly #endpoints: readonly string[];
  readonly #tags: readonly string[];
  /** The last observed version of every key used. */
  readonly #versions = new Map<string, number>();
  /** Start time of the most recently answered call, by client and shard. */
  readonly #servedAtMs = new Map<string, number>();
  readonly #clients: Promise<void>[];
  #generation = 0;
  #values = 0;
  #isStopping = false;

  constructor(endpoints: readonly string[], shardCount: number, random: Prng) {
    this.#endpoints = endpoints;
    this.#tags = Array.from({ length: shardCount }, (_, shard) => tagOf(shard, shardCount));
    this.#clients = profiles.map((profile) => this.#client(profile, random.fork(profile.name)));
  }

  /**
   * Switches to new keys. This keeps values short and limits the unknown outcomes that the checker must
   * search.
   */
  nextKeys(): void {
    this.#generation++;
  }

  /** Resolves once every shard has answered a call that each client started after this point. */
  async served(): Promise<void> {
    const sinceMs = performance.now();
    for (const pair of profiles.flatMap(({ name }) => this.#tags.map((tag) => `${name} at ${tag}`))) {
      await until(`an answer for ${pair}`, () => (this.#servedAtMs.get(pair) ?? 0) > sinceMs || undefined);
    }
  }

  /** Stops the clients and waits for in-flight calls. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#clients);
  }

  /** Records a final read of every key, against which appends and increments are checked. */
  async readAll(db: Db): Promise<void> {
    for (const key of [...this.#versions.keys()]) {
      await this.#record('last', key, { kind: 'get' }, () =>
        perform(db, key, { kind: 'get' }, 'linearizable'),
      );
    }
  }

  async #client(profile: ClientProfile, random: Prng): Promise<void> {
    const { callers, timeoutMs, visitCalls = Number.POSITIVE_INFINITY } = profile;
    while (!this.#isStopping) {
      try {
        const first = random.below(this.#endpoints.length);
        const endpoints = [...this.#endpoints.slice(first), ...this.#endpoints.slice(0, first)];
        await using db = await connect({ endpoints, timeoutMs });
        const caller = async (): Promise<void> => {
          for (let calls = 0; calls < visitCalls && !this.#isStopping; calls++)
            await this.#call(db, profile, random);
        };
        await Promise.all(Array.from({ length: callers }, caller));
      } catch (error) {
        this.#failed(error);
        await pause(THINK_MS_MAX);
      }
    }
  }

  async #call(db: Db, { name, writes, read }: ClientProfile, random: Prng): Promise<void> {
    await pause(random.below(THINK_MS_MAX));
    const tag = this.#tags[random.below(this.#tags.length)] as string;
    const kind = kinds[random.below(kinds.length)] as (typeof kinds)[number];
    const key = `${tag}${kind}/${this.#generation}`;
    const version = this.#versions.get(key) ?? 0;
    this.#versions.set(key, version);
    const call: Call = random.chance(writes) ? this.#write(kind, version, random) : { kind: 'get' };
    const invokedMs = performance.now();
    await this.#record(name, key, call, async () => {
      try {
        const outcome = await perform(db, key, call, read);
        this.#servedAtMs.set(`${name} at ${tag}`, invokedMs);
        return outcome;
      } catch (error) {
        return this.#failed(error);
      }
    });
  }

  #write(kind: (typeof kinds)[number], version: number, random: Prng): Call {
    if (kind === 'increment') return { kind, delta: 1 + random.below(9) };
    const value = `v${this.#values++};`;
    if (kind === 'put' && random.chance(0.5)) return { kind, value, condition: { kind: 'version', version } };
    return { kind, value };
  }

  async #record(client: string, key: string, call: Call, work: () => Promise<Outcome>): Promise<void> {
    const invokedAt = performance.now();
    const outcome = await work();
    this.lines.push(operationLine({ client, key, call, invokedAt, respondedAt: performance.now(), outcome }));
    if ('version' in outcome) this.#versions.set(key, outcome.version ?? 0);
  }

  #failed(error: unknown): Outcome {
    const isFlotillaError = error instanceof FlotillaError;
    if (!isFlotillaError || !expectedErrorCodes.includes(error.code)) this.surprises.push(String(error));
    return { kind: isFlotillaError ? error.outcome : 'unknown' };
  }
}

async function perform(db: Db, key: string, call: Call, read: ReadName): Promise<Outcome> {
  if (call.kind === 'get') {
    const record = await db.get(key, { read });
    return record ? { kind: 'found', value: record.text(), version: record.version } : { kind: 'absent' };
  }
  if (call.kind === 'increment') {
    const { version, text } = await db.increment(key, call.delta);
    return { kind: 'ok', version, value: text };
  }
  const options = call.condition?.kind === 'version' ? { ifVersion: call.condition.version } : {};
  try {
    const write = call.kind === 'delete' ? db.delete(key, options) : db[call.kind](key, call.value, options);
    return { kind: 'ok', version: (await write).version };
  } catch (error) {
    if (error instanceof ConflictError) return { kind: 'conflict', version: error.actual };
    throw error;
  }
}
