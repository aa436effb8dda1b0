import { resultOf, runTask, type Task } from '@flotilla/base';
import { ShardState } from '@flotilla/kv';
import type { Steps } from '@flotilla/kv/internal/work-queues';
import { oldestFirst, type QueueFigures } from '@flotilla/wire/internal/work-queues';
import type { StoreContext } from '../node/context.ts';
import { type DataReplica, isLedGroup, ledGroups } from '../node/data-replicas.ts';

/** A pass is repeated no sooner than this after its end. */
const FRESH_MS = 1_000;
const STEP_KEYS = 2_000;
/** The limit of each count, which many queues lower so that their counts of one state add up to `STATE_KEYS`. */
const COUNT_MAX = { min: 100, max: 10_000 } as const;
const STATE_KEYS = 250_000;

export type MeteredQueue = QueueFigures & { readonly prefix: Uint8Array };

/** The work queues in the shards that one store leads. */
export interface QueueReading {
  /** The queues with the oldest due jobs come first. */
  readonly queues: readonly MeteredQueue[];
  readonly shards: readonly number[];
  readonly partlySearchedShards: number;
  readonly isTruncated: boolean;
}

/** One copy of a shard, during one term of this store as its leader. */
interface Source {
  readonly replica: DataReplica;
  readonly machine: DataReplica['machine'];
  readonly term: number;
  readonly shard: number;
  readonly generation: number;
}

interface ShardReading {
  readonly source: Source;
  readonly queues: readonly MeteredQueue[];
  readonly isPartial: boolean;
  readonly isTruncated: boolean;
}

/**
 * Counts the jobs of the work queues in the shards that this store leads. It works only on request, in background steps,
 * and reads the applied state without a round of Raft, so that idle groups stay quiescent.
 */
export class QueueMeter {
  readonly #context: StoreContext;
  readonly #logTime: () => number;
  readonly #waiters = new Set<() => void>();
  #readings: readonly ShardReading[] = [];
  #startedAtMs = Number.NEGATIVE_INFINITY;
  #endedAtMs = Number.NEGATIVE_INFINITY;
  #isRunning = false;
  /** What remains of the current background step, in keys. */
  #allowance = 0;

  constructor(context: StoreContext, logTime: () => number) {
    this.#context = context;
    this.#logTime = logTime;
  }

  /** The time since the end of the last pass. */
  get ageMs(): number {
    return this.#context.now() - this.#endedAtMs;
  }

  /** Whether the last complete pass began at most this long ago, and has therefore seen all earlier writes. */
  beganWithin(ms: number): boolean {
    return this.#context.now() - this.#startedAtMs <= ms;
  }

  /** Returns true if the last pass is recent. Otherwise it starts a pass, unless one is running. */
  refresh(): boolean {
    if (this.ageMs < FRESH_MS) return true;
    if (this.#isRunning) return false;
    this.#isRunning = true;
    const startedAtMs = this.#context.now();
    runTask(this.#pass(), {
      done: (readings) => {
        this.#readings = readings;
        this.#startedAtMs = startedAtMs;
        this.#endedAtMs = this.#context.now();
        this.#isRunning = false;
        for (const waiter of [...this.#waiters]) waiter();
      },
    });
    return !this.#isRunning;
  }

  /** Calls back with a recent reading, or after `withinMs` with that of the previous pass. */
  read(withinMs: number, done: (reading: QueueReading) => void): void {
    if (this.refresh()) {
      done(this.latest());
      return;
    }
    const { timers } = this.#context;
    const waiter = (): void => {
      timers.clear(timer);
      this.#waiters.delete(waiter);
      done(this.latest());
    };
    const timer = timers.set(withinMs, waiter);
    this.#waiters.add(waiter);
  }

  /** Returns the result of the last pass, without the shards that this store no longer leads. */
  latest(): QueueReading {
    const readings = this.#readings.filter(({ source }) => this.#serves(source));
    return {
      queues: readings.flatMap(({ queues }) => queues).sort(oldestFirst),
      shards: readings.map(({ source }) => source.shard),
      partlySearchedShards: readings.filter(({ isPartial }) => isPartial).length,
      isTruncated: readings.some(({ isTruncated }) => isTruncated),
    };
  }

  stop(): void {
    for (const waiter of [...this.#waiters]) waiter();
  }

  *#pass(): Task<ShardReading[]> {
    this.#allowance = 0;
    const found = [];
    for (const source of this.#sources()) {
      const result = yield* this.#run(source, source.machine.workQueues.find(source.shard, this.#logTime));
      if (result !== undefined) found.push({ source, ...result });
    }
    const total = found.reduce((sum, { prefixes }) => sum + prefixes.length, 0);
    const countMax = Math.max(COUNT_MAX.min, Math.min(COUNT_MAX.max, Math.floor(STATE_KEYS / total)));
    const readings: ShardReading[] = [];
    for (const { prefixes, ...rest } of found) {
      const queues = yield* this.#run(rest.source, this.#count(rest.source, prefixes, countMax));
      if (queues !== undefined) readings.push({ ...rest, queues });
    }
    return readings;
  }

  *#count(
    { machine, shard }: Source,
    prefixes: readonly Uint8Array[],
    countMax: number,
  ): Steps<MeteredQueue[]> {
    const queues: MeteredQueue[] = [];
    for (const prefix of prefixes)
      queues.push({ prefix, ...(yield* machine.workQueues.count(shard, prefix, this.#logTime, countMax)) });
    return queues;
  }

  /** Returns undefined if the source stops serving before the last step. */
  *#run<T>(source: Source, steps: Steps<T>): Task<T | undefined> {
    const { host } = this.#context;
    for (;;) {
      if (this.#allowance <= 0) {
        // The task continues inside the step, whose time the scheduler measures.
        yield* resultOf((done) =>
          host.background.schedule('scrub', () => {
            this.#allowance = STEP_KEYS;
            done();
            return 0;
          }),
        );
      }
      let next: IteratorResult<number, T> | undefined;
      if (this.#serves(source))
        host.attempt(source.replica, () => {
          next = steps.next();
        });
      if (next === undefined || next.done === true) return next?.value as T | undefined;
      this.#allowance -= next.value;
    }
  }

  #sources(): Source[] {
    return [...ledGroups(this.#context.host.replicas())].flatMap((replica) => {
      const { machine, raft } = replica;
      return [...machine.shards()]
        .filter(({ state }) => state === ShardState.serving)
        .map(({ shard, generation }) => ({ replica, machine, term: raft.term, shard, generation }));
    });
  }

  #serves({ replica, machine, term, shard, generation }: Source): boolean {
    if (this.#context.host.replica(replica.group.gid) !== replica || !isLedGroup(replica)) return false;
    if (replica.machine !== machine || replica.raft.term !== term) return false;
    const status = machine.shard(shard);
    const isCopy = status?.state === ShardState.serving && status.generation === generation;
    return isCopy && machine.restoring(shard) === undefined;
  }
}
