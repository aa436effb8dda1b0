import { type Prng, utf8Decode, utf8Encode } from '@flotilla/base';
import { boundedRange, type ClientCore, DeleteRange, prefixRange, ScanCursor } from '@flotilla/client/core';
import type { Timers } from '@flotilla/ports';
import { ReadLevel } from '@flotilla/wire';
import { CheckFailure } from '../checkers/failure.ts';
import type { Call, Condition, Outcome, ScanObservation } from '../checkers/history.ts';
import { pick } from '../pick.ts';
import type { WorkerSabotage } from '../sabotage.ts';
import { CLOCK_RATE_SPREAD } from '../sim-cluster.ts';
import { padded } from '../tiering/padding.ts';
import { DRIFT_MAX } from '../world/machine-faults.ts';
import type { Standstills } from '../world/standstills.ts';
import { ExpiringWrite, failureOutcome, SimRead, SimWrite } from './calls.ts';
import {
  EXPIRING_PREFIX,
  type KeySpace,
  OWN_EXPIRING_PREFIX,
  SEQUENCE_PREFIX,
  SHARED_EXPIRING_PREFIX,
} from './keys.ts';
import type { Recorder } from './recorder.ts';

export interface WorkerOptions {
  readonly name: string;
  readonly core: ClientCore;
  readonly timers: Timers;
  readonly nowMs: () => number;
  readonly random: Prng;
  readonly recorder: Recorder;
  readonly standstills: Standstills;
  readonly keys: KeySpace;
  /** Mean pause between a response and the next call. */
  readonly thinkMs: number;
  /**
   * Calls started in one turn. The pause scales with this count and begins when half of them have completed.
   */
  readonly burst: number;
  /** Whether many values are large enough to be offloaded. */
  readonly hasLargeValues?: boolean;
  /** Current bound on clock skew between stores, in ms; undefined if clock faults are injected. */
  readonly clockSpreadMs?: (() => number) | undefined;
  /** Whether the stores evict session rows. Otherwise no session is old enough to expire. */
  readonly hasEvictions?: boolean;
  readonly sabotage?: WorkerSabotage | undefined;
}

const EXPIRING_KEYS = 40;

const SCANNED_KEYS_MAX = 100;
const RANGE_KEYS_MAX = 10;

/** Operation timeouts. Short ones produce unknown outcomes; long ones outlast an election. */
const TIMEOUTS_MS = [150, 600, 2_500, 2_500, 10_000] as const;

/** Staleness bounds, from those only a leader can meet to those a partitioned replica can. */
const MAX_AGES_MS = [40, 60, 120, 250, 1_000, 3_000] as const;
/** The slowest clock rate of any store. Stores measure staleness on their own clocks. */
const CLOCK_RATE_MIN = (1 - CLOCK_RATE_SPREAD / 2) * (1 - DRIFT_MAX);

/**
 * A closed-loop client that pauses, calls and awaits the response. All written values are unique. Some
 * workers issue bursts, as an application server does, to exercise batching in frames, entries and commits.
 */
export class Worker {
  readonly name: string;
  readonly #options: WorkerOptions;
  /** Versions and values that it saw, for conditional writes. */
  readonly #seen = new Map<string, { readonly version: number; readonly value: string }>();
  #number = 0;
  #stopped = false;
  #unanswered = 0;
  /** Pending reads that check that a record has not expired early. */
  #expiryChecks = 0;

  constructor(parts: WorkerOptions) {
    this.name = parts.name;
    this.#options = parts;
  }

  get isBusy(): boolean {
    return this.#unanswered + this.#expiryChecks > 0;
  }

  start(): void {
    const { random, thinkMs, burst } = this.#options;
    this.#later(random.unit() * thinkMs * burst);
  }

  /** Stops issuing calls. Pending calls still complete. */
  stop(): void {
    this.#stopped = true;
  }

  #later(ms: number): void {
    this.#options.timers.set(ms, () => {
      if (this.#stopped) return;
      const { burst } = this.#options;
      this.#unanswered += burst;
      for (let call = 0; call < burst; call++) this.#next();
    });
  }

  #done(): void {
    const { random, thinkMs, burst } = this.#options;
    if (--this.#unanswered !== burst >> 1 || this.#stopped) return;
    this.#later(-Math.log(1 - random.unit()) * thinkMs * burst);
  }

  #next(): void {
    const { random, keys } = this.#options;
    const dice = random.below(100);
    if (dice < 3) this.#scan(this.#prefix(), random.chance(0.3) ? 1 + random.below(12) : undefined);
    else if (dice < 7) this.#expiringRecord();
    else if (dice < 22) this.#call(pickKey(random, keys.lists), { kind: 'append', value: this.#id() });
    else if (dice < 30) this.#read(pickKey(random, keys.lists));
    else if (dice < 42)
      this.#call(pickKey(random, keys.counters), { kind: 'increment', delta: 1 + random.below(9) });
    else if (dice < 47) this.#read(pickKey(random, keys.counters));
    else this.#register(pickKey(random, keys.registers));
  }

  /**
   * Writes or deletes expiring records. The revision and end-of-run checks cover them; the history does not.
   */
  #expiringRecord(): void {
    const { core, random, nowMs, clockSpreadMs } = this.#options;
    const deadlineMs = nowMs() + pick(random, TIMEOUTS_MS);
    if (clockSpreadMs !== undefined && random.chance(0.3)) {
      this.#ownExpiringRecord(deadlineMs, clockSpreadMs);
      return;
    }
    if (random.chance(0.03)) {
      const range = prefixRange(utf8Encode(SHARED_EXPIRING_PREFIX));
      new DeleteRange(core, range, pick(random, TIMEOUTS_MS), () => this.#done()).start();
      return;
    }
    const name = `${SHARED_EXPIRING_PREFIX}${random.below(EXPIRING_KEYS)}`;
    core.submit(
      new ExpiringWrite(name, this.#value(), 100 + random.below(5_000), deadlineMs, () => this.#done()),
    );
  }

  /** Writes a private record and checks that it does not expire early, allowing for clock skew. */
  #ownExpiringRecord(deadlineMs: number, clockSpreadMs: () => number): void {
    const { core, random, recorder, timers, nowMs } = this.#options;
    const key = OWN_EXPIRING_PREFIX + this.#id();
    const ttlMs = 1_000 + random.below(9_000);
    const writtenMs = recorder.nowMs;
    const isEarly = (): boolean => recorder.nowMs + clockSpreadMs() < writtenMs + ttlMs;
    const checkNotExpired = (): void => {
      if (this.#stopped || !isEarly()) return;
      this.#expiryChecks++;
      const read = new SimRead(key, nowMs() + 2_500, ({ kind }) => {
        this.#expiryChecks--;
        if (kind !== 'absent' || !isEarly()) return;
        const age = Math.round(recorder.nowMs - writtenMs);
        throw new CheckFailure('expiry', `${key} has a TTL of ${ttlMs} ms but was missing after ${age} ms`);
      });
      core.submit(read);
    };
    const write = new ExpiringWrite(key, this.#value(), ttlMs, deadlineMs, (isWritten) => {
      if (isWritten) timers.set(random.unit() * ttlMs, checkNotExpired);
      this.#done();
    });
    core.submit(write);
  }

  #register(key: string): void {
    const { random } = this.#options;
    const dice = random.below(100);
    if (dice < 40) this.#read(key);
    else if (dice < 62) this.#call(key, { kind: 'put', value: this.#value() });
    else if (dice < 70) this.#call(key, { kind: 'append', value: this.#id() });
    else if (dice < 76) this.#call(key, { kind: 'delete' });
    else if (dice < 77) this.#deleteFrom(key);
    else this.#call(key, { kind: 'put', value: this.#value(), condition: this.#condition(key) });
  }

  /** Deletes a range of registers. It is not atomic, so each key is recorded as a separate deletion. */
  #deleteFrom(first: string): void {
    const { core, random, recorder, keys } = this.#options;
    const at = keys.registers.indexOf(first);
    const names = keys.registers.slice(at, at + 1 + random.below(RANGE_KEYS_MAX));
    const open = names.map((key) => recorder.invoke(this.name, key, { kind: 'delete' }));
    const range = boundedRange(utf8Encode(first), utf8Encode(`${names.at(-1)}\0`));
    new DeleteRange(core, range, pick(random, TIMEOUTS_MS), ({ failure }) => {
      const outcome: Outcome = failure === undefined ? { kind: 'ok' } : failureOutcome(failure);
      for (const call of open) recorder.respond(call, outcome);
      this.#done();
    }).start();
  }

  /** Picks a scan prefix: the registers or all keys, or about ten keys in a large key space. */
  #prefix(): string {
    const { random, keys } = this.#options;
    if (keys.registers.length > SCANNED_KEYS_MAX) return pickKey(random, keys.registers).slice(0, -1);
    return random.chance(0.5) ? 'reg/0' : '';
  }

  #condition(key: string): Condition {
    const { random } = this.#options;
    const seen = this.#seen.get(key);
    if (seen === undefined || random.chance(0.2)) return { kind: 'absent' };
    return random.chance(0.5)
      ? { kind: 'version', version: seen.version }
      : { kind: 'value', value: seen.value };
  }

  #id(): string {
    return `${this.name}:${++this.#number};`;
  }

  /** Draws a value. Most are short, and some are long enough to fill logs and snapshots. */
  #value(): string {
    const { random, hasLargeValues } = this.#options;
    const id = this.#id();
    if (hasLargeValues === true && random.chance(0.6)) return padded(id, random);
    return random.chance(0.03) ? id + 'x'.repeat(random.below(16_384)) : id;
  }

  #read(key: string): void {
    if (this.#options.random.chance(0.2)) this.#readStale(key);
    else this.#call(key, { kind: 'get' });
  }

  #readStale(key: string): void {
    const { core, random, recorder, standstills, nowMs } = this.#options;
    const maxAgeMs = pick(random, MAX_AGES_MS);
    const sinceMs = recorder.nowMs - maxAgeMs / CLOCK_RATE_MIN;
    const read = new SimRead(key, nowMs() + pick(random, TIMEOUTS_MS), (outcome) => {
      const client = `${this.name} (stale by ${maxAgeMs} ms)`;
      if (outcome.kind !== 'not-applied')
        recorder.readStale(client, key, standstills.earliest(sinceMs), outcome);
      this.#done();
    });
    read.level = ReadLevel.stale;
    read.maxAgeMs = maxAgeMs;
    core.submit(read);
  }

  #call(key: string, call: Call): void {
    const { core, random, recorder, nowMs } = this.#options;
    const deadlineMs = nowMs() + pick(random, TIMEOUTS_MS);
    const open = recorder.invoke(this.name, key, call);
    const { sabotage } = this.#options;
    const done = (outcome: Outcome): void => {
      if (sabotage === 'blind-retry' && call.kind === 'append' && outcome.kind === 'unknown') {
        core.submit(new SimWrite(key, call, nowMs() + 10_000, () => {}));
      }
      recorder.respond(open, outcome);
      if (outcome.kind === 'found' && outcome.version !== undefined) {
        this.#seen.set(key, { version: outcome.version, value: outcome.value });
      }
      this.#done();
    };
    if (call.kind !== 'get') {
      const write = new SimWrite(key, call, deadlineMs, (outcome) => {
        if (write.failure?.code === 'session-expired' && this.#options.hasEvictions !== true)
          throw new CheckFailure('client', `a session expired without an eviction: ${write.failure.message}`);
        done(outcome);
      });
      core.submit(write);
      return;
    }
    const read = new SimRead(key, deadlineMs, done);
    if (random.chance(0.25)) read.level = ReadLevel.follower;
    if (sabotage === 'stale-reads') {
      read.level = ReadLevel.stale;
      read.maxAgeMs = 5_000;
    }
    core.submit(read);
  }

  #scan(prefix: string, limit: number | undefined): void {
    const { core, random, recorder } = this.#options;
    const invokedAt = recorder.mark();
    const invokedMs = recorder.nowMs;
    const records: { key: string; value: string; version: number }[] = [];
    let count = 0;
    const cursor = new ScanCursor(core, prefixRange(utf8Encode(prefix)), {
      level: random.chance(0.25) ? ReadLevel.follower : ReadLevel.linearizable,
      maxAgeMs: 0,
      reverse: false,
      limit: limit ?? Number.MAX_SAFE_INTEGER,
      timeoutMs: pick(random, TIMEOUTS_MS),
    });
    const step = (): void => {
      for (let record = cursor.take(); record !== undefined; record = cursor.take()) {
        count++;
        const key = utf8Decode(record.key);
        if (key.startsWith(EXPIRING_PREFIX) || key.startsWith(SEQUENCE_PREFIX)) continue;
        records.push({
          key,
          value: utf8Decode(record.value),
          version: record.version,
        });
      }
      if (!cursor.isDone) {
        cursor.fill(step);
        return;
      }
      if (cursor.failure === undefined) {
        const scan: ScanObservation = {
          client: this.name,
          prefix,
          invokedAt,
          respondedAt: recorder.mark(),
          records,
          limited: limit !== undefined && count === limit,
          invokedMs,
          respondedMs: recorder.nowMs,
        };
        recorder.scanned(scan);
      }
      this.#done();
    };
    step();
  }
}

/** Sends half of all calls to the first quarter of the keys, to create contention. */
function pickKey(random: Prng, keys: readonly string[]): string {
  const hot = Math.ceil(keys.length / 4);
  return keys[random.below(random.chance(0.5) ? hot : keys.length)] as string;
}
