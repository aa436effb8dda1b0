import { type Prng, resultOf, type Task, utf8Decode, utf8Encode } from '@flotilla/base';
import {
  type ClientCore,
  type ClientFailure,
  DeleteRange,
  GetMany,
  prefixRange,
} from '@flotilla/client/core';
import { ReadLevel, type Result, Status } from '@flotilla/wire';
import type { Call, Outcome } from '../../checkers/history.ts';
import { padded } from '../../tiering/padding.ts';
import { EventKind, type EventLog } from '../../world/event-log.ts';
import type { SimClient } from '../../world/sim-client.ts';
import type { Found } from '../atomic-reads.ts';
import { failureOutcome, SimWrite } from '../calls.ts';
import type { Recorder } from '../recorder.ts';
import type { CoordinationCounts } from './counts.ts';

/** Short timeouts produce unknown outcomes; long ones outlast an election and an abandoned intent. */
const TIMEOUTS_MS = [150, 600, 2_500, 2_500, 6_000] as const;
/** One failed call restarts a final check, so its timeouts must exceed a round trip between regions. */
export const FINAL_TIMEOUTS_MS = [2_500] as const;

export type { Found };

/** A read that failed in a way that faults explain. It ends the current operation. */
export class ReadFailed extends Error {}

/** What all callers of a run share. */
export interface CallerContext {
  readonly recorder: Recorder;
  readonly events: EventLog;
  readonly counts: CoordinationCounts;
  /** The current bound on the skew between stores' clocks; undefined if the run has clock faults. */
  readonly clockSpreadMs: (() => number) | undefined;
  /** Whether many values are large enough to be offloaded. */
  readonly hasLargeValues: boolean;
}

/** One sequential thread of an application. */
export class Caller {
  readonly name: string;
  readonly client: SimClient;
  readonly core: ClientCore;
  readonly random: Prng;
  readonly context: CallerContext;
  /** Called when a commit or the wait for a lock starts. */
  onCommit: () => void = () => {};
  readonly #timeoutsMs: readonly number[];

  constructor(
    name: string,
    client: SimClient,
    random: Prng,
    context: CallerContext,
    timeoutsMs: readonly number[] = TIMEOUTS_MS,
  ) {
    this.#timeoutsMs = timeoutsMs;
    this.name = name;
    this.client = client;
    this.core = client.core;
    this.random = random;
    this.context = context;
  }

  pick<T>(values: readonly T[]): T {
    return values[this.random.below(values.length)] as T;
  }

  timeoutMs(): number {
    return this.pick(this.#timeoutsMs);
  }

  /** Allocates the next position in the order of all invocations and responses. */
  mark(): number {
    return this.context.recorder.mark();
  }

  /** Returns a text that no other call of the run returns. */
  uniqueId(): string {
    return `${this.name}:${this.mark()}`;
  }

  /** Like `uniqueId`. In a run with large values, it is large with the given probability. */
  uniqueValue(chance: number): string {
    const id = this.uniqueId();
    return this.context.hasLargeValues && this.random.chance(chance) ? padded(id, this.random) : id;
  }

  sleep(ms: number): Task {
    return resultOf((done) => this.core.ports.timers.set(ms, done));
  }

  /** Counts a completed call, and adds it to the event hash and the trace. */
  completed(what: () => string): void {
    const { counts, events } = this.context;
    events.mix(EventKind.answer, ++counts.calls, this.mark());
    events.tell(() => `client ${this.name} ${what()}`);
  }

  /** Returns whether a failed call may have been applied. Fails the run if no fault explains the failure. */
  outcomeOf(failure: ClientFailure): 'not-applied' | 'unknown' {
    failureOutcome(failure);
    return failure.outcome;
  }

  failRead(failure: ClientFailure): never {
    this.outcomeOf(failure);
    throw new ReadFailed(failure.message);
  }

  /** Linearizable reads, some of them through followers. */
  *getMany(keys: readonly string[]): Task<(Found | undefined)[]> {
    const { core } = this;
    const level = this.random.chance(0.2) ? ReadLevel.follower : ReadLevel.linearizable;
    const deadlineMs = core.deadlineMs(this.timeoutMs());
    const { failure, results } = yield* resultOf<GetMany>((done) =>
      new GetMany(core, keys.map(utf8Encode), { level, maxAgeMs: 0 }, deadlineMs, done).start(),
    );
    if (failure !== undefined) this.failRead(failure);
    const records = keys.map((key, at) => foundIn(key, results[at]));
    this.completed(() => `read ${keys.map((key, at) => formatFound(key, records[at])).join(', ')}`);
    return records;
  }

  *get(key: string): Task<Found | undefined> {
    return (yield* this.getMany([key]))[0];
  }

  *write(key: string, call: Exclude<Call, { kind: 'get' }>, ttlMs?: number): Task<Outcome> {
    const deadlineMs = this.core.deadlineMs(this.timeoutMs());
    const outcome = yield* resultOf<Outcome>((done) => {
      const write = new SimWrite(key, call, deadlineMs, done);
      if (ttlMs !== undefined) write.expireAfter(ttlMs);
      this.core.submit(write);
    });
    this.completed(() => `wrote ${key} ${JSON.stringify(call)}: ${JSON.stringify(outcome)}`);
    return outcome;
  }

  *deletePrefix(prefix: string): Task {
    const range = prefixRange(utf8Encode(prefix));
    const { failure } = yield* resultOf<DeleteRange>((done) =>
      new DeleteRange(this.core, range, this.timeoutMs(), done).start(),
    );
    const outcome = failure === undefined ? 'ok' : this.outcomeOf(failure);
    this.completed(() => `deleted the prefix ${prefix}: ${outcome}`);
  }
}

function foundIn(key: string, result: Result | undefined): Found | undefined {
  if (result?.status !== Status.record) return undefined;
  const { value, version, createVersion } = result;
  return { key, value: utf8Decode(value), version, createVersion };
}

export function formatFound(key: string, found: Found | undefined): string {
  return found === undefined ? `${key} absent` : `${key}=${found.value} (version ${found.version})`;
}
